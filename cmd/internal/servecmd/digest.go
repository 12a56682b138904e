package servecmd

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/term"

	"quoll/cmd/internal/cli"
	"quoll/internal/textfile"
	"quoll/tree"
)

// digestCmd prints the zoo.cfg line that sets the superuser's password. The password is never an
// argument, which other users and the shell's history could see.
type digestCmd struct {
	Algorithm string `default:"SHA1" help:"The servers' DigestAuthenticationProvider.digestAlg."`
}

const (
	maxPassword      = 1024            // bytes of UTF-8
	maxPasswordInput = 3 * maxPassword // bytes, enough for UTF-16 with a byte order mark and a line end
)

// Validate is called by the command line's parser.
func (d *digestCmd) Validate() error {
	if !tree.ValidDigestAlg(d.Algorithm) {
		return fmt.Errorf("--algorithm %q: expected a name such as SHA1, SHA-256 or SHA3-256", d.Algorithm)
	}
	if tree.NewRules(tree.Options{DigestAlg: d.Algorithm}).DigestError() != nil {
		return fmt.Errorf("GODEBUG=fips140=only forbids %s: use --algorithm SHA-256, "+
			"and the same DigestAuthenticationProvider.digestAlg on the servers", d.Algorithm)
	}
	return nil
}

// Run performs the command.
func (d *digestCmd) Run(c *cli.Console) error {
	input, err := readPassword(c)
	if err != nil {
		return err
	}
	password, err := parsePassword(input)
	if err != nil {
		return err
	}
	line := "DigestAuthenticationProvider.superDigest=" + tree.GenerateDigest(d.Algorithm, "super:"+password)
	if holdsText(c.Out) {
		line = "\n" + line // the file's last line may be unterminated, and >> does not let us read it
	}
	return c.Printf("%s\n", line)
}

// holdsText reports whether out is a regular file that is not empty.
func holdsText(out io.Writer) bool {
	file, ok := out.(*os.File)
	if !ok {
		return false
	}
	info, err := file.Stat()
	return err == nil && info.Mode().IsRegular() && info.Size() > 0
}

// readPassword asks twice on a terminal, and otherwise reads standard input.
func readPassword(c *cli.Console) ([]byte, error) {
	keyboard, ok := c.In.(*os.File)
	if !ok || !term.IsTerminal(int(keyboard.Fd())) {
		in := io.LimitReader(c.In, maxPasswordInput)
		return unlessInterrupted(c, func() ([]byte, error) { return io.ReadAll(in) })
	}
	fd := int(keyboard.Fd())
	before, err := term.MakeRaw(fd) // before the prompt, so that nothing typed after it is echoed
	if err != nil {
		return nil, err
	}
	defer func() { _ = term.Restore(fd, before) }() // fails only if the terminal is gone
	terminal := term.NewTerminal(struct {
		io.Reader
		io.Writer
	}{keyboard, c.Err}, "")
	return unlessInterrupted(c, func() ([]byte, error) { return askTwice(terminal) })
}

func askTwice(terminal *term.Terminal) ([]byte, error) {
	var typed [2][]byte
	for i, prompt := range []string{"Password for the user super: ", "Repeat it: "} {
		line, err := terminal.ReadPassword(prompt)
		if errors.Is(err, io.EOF) { // Ctrl-C or Ctrl-D
			return nil, errors.New("interrupted")
		}
		if err != nil {
			return nil, err
		}
		typed[i] = []byte(line)
	}
	if !bytes.Equal(typed[0], typed[1]) {
		return nil, errors.New("the passwords differ; try again")
	}
	return typed[0], nil
}

// unlessInterrupted abandons a read when the command is interrupted.
func unlessInterrupted(c *cli.Console, read func() ([]byte, error)) ([]byte, error) {
	var data []byte
	done := make(chan error, 1)
	go func() {
		var err error
		data, err = read()
		done <- err
	}()
	select {
	case err := <-done:
		return data, err
	case <-c.Ctx.Done():
		return nil, c.Ctx.Err()
	}
}

// parsePassword removes what an editor adds around a line. Its errors do not quote the input.
func parsePassword(input []byte) (string, error) {
	text, err := textfile.DecodeValue(input)
	password := strings.TrimRight(text, "\r\n")
	switch {
	case err != nil:
		return "", fmt.Errorf("the password cannot be read: %w", err)
	case len(password) > maxPassword || len(input) >= maxPasswordInput:
		return "", fmt.Errorf("the password is longer than %d bytes", maxPassword)
	case password == "":
		return "", errors.New("the password is empty: type it on a terminal, or pass it on standard input")
	case !utf8.ValidString(password) || strings.ContainsFunc(password, unicode.IsControl):
		return "", errors.New("the password must be one line of UTF-8 text, without control characters")
	case strings.TrimSpace(password) != password:
		return "", errors.New("the password begins or ends with a space, which is easily lost: remove it")
	}
	return password, nil
}
