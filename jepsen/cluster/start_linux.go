package cluster

import (
	"os/exec"
	"runtime"
	"sync"
	"syscall"
)

// starter starts processes that the kernel ends with this one, however it ends. What it watches is the thread that
// has started them, so that must be one which never ends: it belongs to a goroutine of its own.
var starter = sync.OnceValue(func() func(*exec.Cmd) error {
	type order struct {
		cmd    *exec.Cmd
		result chan error
	}
	orders := make(chan order)
	go func() {
		runtime.LockOSThread()
		for o := range orders {
			o.cmd.SysProcAttr.Pdeathsig = syscall.SIGKILL
			o.result <- o.cmd.Start()
		}
	}()
	return func(cmd *exec.Cmd) error {
		result := make(chan error)
		orders <- order{cmd, result}
		return <-result
	}
})

// start starts a server that does not outlive this process.
func start(cmd *exec.Cmd) error { return starter()(cmd) }
