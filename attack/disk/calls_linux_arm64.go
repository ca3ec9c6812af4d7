package disk

// legacyCalls is empty, since arm64 has neither open nor creat.
var legacyCalls []call
