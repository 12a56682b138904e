package migrate

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"path"
	"runtime"
	"strconv"

	"golang.org/x/sys/unix"

	"quoll/internal/remedy"
	"quoll/log/datafiles"
)

// CheckAccess returns an error unless a server that runs as u could use the files that this process
// writes to Quoll's directories. A nil u is this process's user.
func (h *Host) CheckAccess(u *user.User) error {
	who := "this user"
	if u != nil {
		who = "the user " + u.Username
	}
	for _, dir := range h.directories() {
		at := nearest(dir)
		// Files and directories that root creates go to the owner of the directory above them.
		var st unix.Stat_t
		if isOther(u) && unix.Stat(at, &st) == nil && strconv.FormatUint(uint64(st.Uid), 10) != u.Uid {
			return fmt.Errorf("%s does not own %s, so it could not use the converted files: make %s a directory that it owns", who, at, dir)
		}
		if err := AsUser(u, func() error {
			return cmp.Or(access(at, unix.R_OK|unix.W_OK|unix.X_OK), access(path.Join(dir, datafiles.Lock), unix.R_OK|unix.W_OK),
				access(path.Join(dir, datafiles.MyID), unix.R_OK))
		}); err != nil {
			return fmt.Errorf("%s cannot use %s: %w", who, dir, remedy.Add(err, "correct the owner or the permissions"))
		}
	}
	return nil
}

// access returns an error if a file exists and cannot be used in this mode.
func access(name string, mode uint32) error {
	if err := unix.Access(name, mode); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return &fs.PathError{Op: "access", Path: name, Err: err}
	}
	return nil
}

func isOther(u *user.User) bool { return u != nil && u.Uid != strconv.Itoa(os.Geteuid()) }

// AsUser calls f with the permissions of u, or of this process if u is nil. Only root can act as
// another user. Goroutines that f starts keep the permissions of the process.
func AsUser(u *user.User, f func() error) error {
	if !isOther(u) {
		return f()
	}
	names, _ := u.GroupIds() // without them the check is only stricter
	var groups []int
	for _, name := range append([]string{u.Gid}, names...) {
		gid, _ := strconv.Atoi(name) // always decimal on Linux
		groups = append(groups, gid)
	}
	uid, _ := strconv.Atoi(u.Uid)
	done := make(chan error)
	go func() {
		runtime.LockOSThread() // never unlocked, so the thread ends with the goroutine
		// Unlike their wrappers in package syscall, these calls affect only the calling thread.
		err := unix.Setgroups(groups)
		for _, call := range [][2]int{{unix.SYS_SETRESGID, groups[0]}, {unix.SYS_SETRESUID, uid}} {
			id := uintptr(call[1])
			if _, _, errno := unix.RawSyscall(uintptr(call[0]), id, id, id); errno != 0 {
				err = errno
			}
		}
		if err != nil {
			done <- fmt.Errorf("cannot act as the user %s (%w): run this command as root or as that user", u.Username, err)
			return
		}
		done <- f()
	}()
	return <-done
}
