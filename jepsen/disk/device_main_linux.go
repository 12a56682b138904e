package disk

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"syscall"

	"github.com/hanwen/go-fuse/v2/fuse"
	"golang.org/x/sys/unix"
)

// A device has a process of its own. If the harness served it, a kill while another of its threads
// waited for the file system would leave that thread in the kernel for good: the request has no
// reader, and FUSE aborts it only when the last thread has exited.
//
// The process is this executable under another name. It reads seeds from its standard input and
// acknowledges each with a byte. The end of that input cuts the power, and so the device ends with
// the harness, however that ends.
const (
	deviceProcess = "quoll-jepsen-disk"

	connectionFD = 3 // /dev/fuse, already mounted
	imageFD      = 4
)

// Any executable that links this package can act as the device, also a user's test binary.
func init() {
	if len(os.Args) != 1 || os.Args[0] != deviceProcess {
		return
	}
	if err := serveDevice(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	os.Exit(0)
}

func serveDevice() error {
	if err := leaveDisks(); err != nil {
		return err
	}
	// When memory is short, the device must not wait for the writeback that waits for it. This is
	// only a precaution, and fails without CAP_SYS_RESOURCE or with cgo.
	_, _, _ = syscall.AllThreadsSyscall6(unix.SYS_PRCTL, unix.PR_SET_IO_FLUSHER, 1, 0, 0, 0, 0)

	image := os.NewFile(imageFD, "the disk's image")
	info, err := image.Stat()
	if err != nil {
		return err
	}
	d := &deviceFS{
		RawFileSystem: fuse.NewDefaultRawFileSystem(), size: uint64(info.Size()), cache: newWriteCache(image),
	}
	server, err := fuse.NewServer(d, fmt.Sprint("/dev/fd/", connectionFD), &fuse.MountOptions{DisableSplice: true})
	if err != nil {
		return err
	}
	go server.Serve()

	for {
		var seed uint64
		err = binary.Read(os.Stdin, binary.LittleEndian, &seed)
		if errors.Is(err, io.EOF) {
			return d.turnOff()
		}
		if err != nil {
			return err
		}
		d.tearAtNextFlush(seed)
		_, _ = os.Stdout.Write([]byte{0}) // if the harness is gone, so is the rest of the input
	}
}

// leaveDisks removes all disks from this process's private copy of the mount table.
//
// The last process to leave a mount namespace unmounts its file systems as it exits, possibly
// before it has closed its files. A device that shared the namespace of its own file system could
// then wait for itself, as when a container is killed. Its copy must not keep other disks alive.
func leaveDisks() error {
	own, err := os.Readlink("/proc/self/ns/mnt")
	if err != nil {
		return err
	}
	if parent, _ := os.Readlink(fmt.Sprintf("/proc/%d/ns/mnt", os.Getppid())); parent == own {
		return errors.New("the device shares its parent's mounts: only quoll jepsen can start it")
	}
	for _, m := range MountTable() {
		if Name(m.Source) != "" {
			_ = unix.Unmount(m.Dir, unix.MNT_DETACH|unix.UMOUNT_NOFOLLOW) // its run may just have removed it
		}
	}
	return nil
}
