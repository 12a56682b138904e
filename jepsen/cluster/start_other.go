//go:build !linux

package cluster

import (
	"os/exec"

	"quoll/internal/platform"
)

// start starts a server. Only Linux ends it with this process when that is killed.
func start(cmd *exec.Cmd) error {
	if err := platform.RequireUnix("running servers under test"); err != nil {
		return err
	}
	return cmd.Start()
}
