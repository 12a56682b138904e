package null

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os/exec"
	"strings"
)

// Run implements quoll null for the process that called Start. It writes its address to out and
// returns at the end of in. size is the data size of every znode, in bytes.
func Run(ctx context.Context, address string, size int, in io.Reader, out io.Writer) error {
	l, err := net.Listen("tcp", address)
	if err != nil {
		return fmt.Errorf("listen for the null server: %w", err)
	}
	defer l.Close()
	if _, err := fmt.Fprintf(out, "%s\n", l.Addr()); err != nil {
		return err
	}
	ended := make(chan error, 2)
	go func() { ended <- (&Server{Data: bytes.Repeat([]byte("q"), size)}).Serve(l) }()
	go func() {
		_, err := io.Copy(io.Discard, in)
		ended <- err
	}()
	select {
	case err := <-ended:
		return err
	case <-ctx.Done():
		return nil
	}
}

// Start launches a program that serves like Run and returns its address. The program exits when its
// standard input closes, so it cannot outlive this process. The etcd load generator includes such a
// server too.
func Start(program string, args ...string) (address string, stop func(), err error) {
	cmd := exec.Command(program, args...)
	in, err := cmd.StdinPipe()
	if err != nil {
		return "", nil, err
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		return "", nil, err
	}
	var stderr strings.Builder
	cmd.Stderr = &stderr
	if err = cmd.Start(); err != nil {
		return "", nil, fmt.Errorf("start the null server: %w", err)
	}
	stop = func() {
		_ = in.Close()
		_ = cmd.Wait() // it ends because it was told to
	}
	address, err = bufio.NewReader(out).ReadString('\n')
	if err != nil {
		stop()
		if errors.Is(err, io.EOF) {
			err = fmt.Errorf("the null server %s did not print its address: %s", program, stderr.String())
		}
		return "", nil, err
	}
	return strings.TrimSpace(address), stop, nil
}
