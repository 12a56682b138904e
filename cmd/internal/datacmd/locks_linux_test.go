package datacmd

import (
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"unsafe"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"quoll/cmd/internal/clitest"
	"quoll/log"
	"quoll/log/vfs"
)

// failSyscalls makes some system calls fail in the calling goroutine, for the rest of its life.
func failSyscalls(t *testing.T, errno unix.Errno, numbers ...uint32) {
	runtime.LockOSThread() // never unlocked, so the thread and its filter end with the goroutine

	filter := []unix.SockFilter{{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS}} // the call's number
	for _, number := range numbers {
		filter = append(filter,
			unix.SockFilter{Code: unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, K: number, Jf: 1},
			unix.SockFilter{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_ERRNO | uint32(errno)})
	}
	filter = append(filter, unix.SockFilter{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_ALLOW})
	program := unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	require.NoError(t, unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0))
	_, _, failed := unix.Syscall(unix.SYS_PRCTL, unix.PR_SET_SECCOMP, unix.SECCOMP_MODE_FILTER,
		uintptr(unsafe.Pointer(&program)))
	if failed != 0 {
		t.Skip("seccomp is not available:", failed)
	}
}

func TestVolumeWithoutLocks(t *testing.T) {
	dir := t.TempDir()
	once(t, dir, "create /a")
	require.NoError(t, os.WriteFile(filepath.Join(dir, "myid"), []byte("1\n"), 0o644))
	config := clitest.ZooCfg(t, "dataDir="+dir+"\nclientPort=2181\n"+
		"server.1=127.0.0.1:1:2\nserver.2=127.0.0.1:3:4\nserver.3=127.0.0.1:5:6\n")
	t.Setenv("TMPDIR", t.TempDir())
	const cause = "the file system has no working file locks"
	for _, errno := range []unix.Errno{unix.ENOLCK, unix.ENOSYS, unix.EOPNOTSUPP, unix.EINVAL, 524} {
		t.Run(errno.Error(), func(t *testing.T) {
			failSyscalls(t, errno, unix.SYS_FLOCK)
			for _, disk := range []vfs.FS{vfs.OS(), new(vfs.Pinned)} {
				_, _, err := log.Open(log.Options{FS: disk, Dir: dir, SnapDir: dir, Server: 1})
				require.ErrorIs(t, err, errno)
				require.NotErrorIs(t, err, vfs.ErrLocked)
				require.ErrorContains(t, err, cause)
				require.NotContains(t, err.Error(), "writable")
			}
			for _, args := range [][]string{{"purge", dir}, {"rejoin", config}, {"recover", config}, {"dev"}} {
				r := clitest.Invoke(t, "", args...)
				require.NotZero(t, r.Code, args)
				require.Contains(t, r.Err, cause, args)
				require.NotContains(t, r.Err, "writable", args)
				require.Equal(t, args[0] == "dev", strings.Contains(r.Err, "--dir"), r.Err)
			}
		})
	}
}

func TestReadOnlyVolumeIsNoMatterOfOwnership(t *testing.T) {
	config := clitest.ZooCfg(t, "dataDir="+t.TempDir()+"\nclientPort=2181\n")
	failSyscalls(t, unix.EROFS, unix.SYS_FACCESSAT, unix.SYS_FACCESSAT2)
	r := clitest.Invoke(t, "", "serve", "--check", config)
	require.NotZero(t, r.Code)
	require.Contains(t, r.Err, "mount it read-write")
	require.NotContains(t, r.Err, "server's user")
}
