package disk

// legacyCalls is empty, since arm64 only has the calls that end in "at".
var legacyCalls []call
