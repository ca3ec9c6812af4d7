package transfer

// Refused is the earlier name of Rejected.
const Refused = Rejected
