package disk

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"syscall"

	"golang.org/x/sys/unix"
)

// fuseDevice is a variable so that a test can be a host without FUSE.
var fuseDevice = "/dev/fuse"

// device is the process that puts a write cache in front of an image, until its power is cut.
type device struct {
	cmd      *exec.Cmd
	orders   io.WriteCloser
	acks     io.Reader
	messages bytes.Buffer
}

// startDevice returns a device for an image, and its file under a name. The FUSE file system has no
// mount point, so nothing else can find it, and the kernel discards it with the file's last use.
func startDevice(image *os.File, name string) (*device, *os.File, error) {
	connection, root, err := mountFUSE()
	if err != nil {
		return nil, nil, fmt.Errorf("%w: %w", errNoFUSE, err)
	}
	defer func() { _ = unix.Close(root) }() // only read

	d := &device{}
	err = d.start(connection, image)
	_ = connection.Close() // before any request, which must fail once the process is gone
	if err != nil {
		return nil, nil, fmt.Errorf("start the process of the disk's cache: %w", err)
	}
	fd, err := unix.Openat(root, name, unix.O_RDWR|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil, nil, errors.Join(fmt.Errorf("open the disk's cache: %w", err), d.stop())
	}
	return d, os.NewFile(uintptr(fd), name), nil
}

// mountFUSE returns the connection of a new FUSE file system, and a descriptor of its root.
func mountFUSE() (connection *os.File, root int, err error) {
	config, err := unix.Fsopen("fuse", unix.FSOPEN_CLOEXEC)
	if err != nil {
		return nil, 0, os.NewSyscallError("fsopen", err)
	}
	defer func() { _ = unix.Close(config) }() // the mount does not depend on it
	fd, err := unix.Open(fuseDevice, unix.O_RDWR|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil, 0, &os.PathError{Op: "open", Path: fuseDevice, Err: err}
	}
	connection = os.NewFile(uintptr(fd), fuseDevice)

	err = errors.Join(
		unix.FsconfigSetString(config, "fd", fmt.Sprint(fd)),
		unix.FsconfigSetString(config, "rootmode", fmt.Sprintf("%o", unix.S_IFDIR)),
		unix.FsconfigSetString(config, "user_id", "0"),
		unix.FsconfigSetString(config, "group_id", "0"),
		unix.FsconfigSetFlag(config, "allow_other"), // the loop driver's threads are the users
		unix.FsconfigCreate(config),
	)
	if err == nil {
		root, err = unix.Fsmount(config, unix.FSMOUNT_CLOEXEC, 0)
	}
	if err != nil {
		return nil, 0, errors.Join(os.NewSyscallError("mount", err), connection.Close())
	}
	return connection, root, nil
}

func (d *device) start(connection, image *os.File) (err error) {
	d.cmd = &exec.Cmd{
		Path: "/proc/self/exe", Args: []string{deviceProcess}, Dir: "/",
		ExtraFiles: []*os.File{connection, image}, Stderr: &d.messages,
		// In its own group, it survives Ctrl-C until the run has saved the servers' files, and
		// Ctrl-Z does not freeze the disk. See leaveDisks for the namespace.
		SysProcAttr: &syscall.SysProcAttr{Setpgid: true, Unshareflags: unix.CLONE_NEWNS},
	}
	d.orders, err = d.cmd.StdinPipe()
	if err != nil {
		return err
	}
	d.acks, err = d.cmd.StdoutPipe()
	if err != nil {
		return errors.Join(err, d.orders.Close())
	}
	return d.cmd.Start()
}

// tearAtNextFlush returns once the device will complete no further flush.
func (d *device) tearAtNextFlush(seed uint64) error {
	err := binary.Write(d.orders, binary.LittleEndian, seed)
	if err == nil {
		_, err = io.ReadFull(d.acks, make([]byte, 1))
	}
	if err != nil {
		return errors.Join(err, d.stop())
	}
	return nil
}

// stop cuts the power, and returns once the image is final. An error means that the device may have
// failed requests earlier. It does nothing if d is nil or has been stopped.
func (d *device) stop() error {
	if d == nil || d.cmd.ProcessState != nil {
		return nil
	}
	_ = d.orders.Close() // Wait reports what matters
	if err := d.cmd.Wait(); err != nil {
		return fmt.Errorf("the process of the disk's cache has failed, so the run says nothing about the server: %w %s",
			err, bytes.TrimSpace(d.messages.Bytes()))
	}
	return nil
}
