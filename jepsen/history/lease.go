package history

// Lease is one acquisition of a lock, semaphore or leadership through package client/recipe. Times
// are in microseconds since the start, and the client held the lease at least from From to Until.
type Lease struct {
	Recipe      string
	Limit       int  // how many holders the recipe admits
	Shared      bool // a read lock
	Client      int
	Token       int64
	From, Until int64
	Lost        bool   // the release did not confirm that the lease had lasted
	Failure     string // if not empty, why it could not be acquired after all faults were healed

	// Stall, if not empty, makes this the record of a failure to make progress between From and Until.
	Stall string `json:",omitempty"`
}
