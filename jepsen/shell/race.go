//go:build race

package shell

// raceDetector disables measure, which the detector reports because it cannot see that the servers
// are idle.
const raceDetector = true
