package peers

// LastingFailureMs is how long a channel must have failed before it is reported to the operator.
// Reconnecting after a restart takes less, even if a dial that was in flight has to fail first.
const LastingFailureMs = 5000
