package cli

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"

	"quoll/internal/data/restore"
	"quoll/transport/client"
)

// SequenceFlags are the flags of the commands that write znodes back to an ensemble.
type SequenceFlags struct {
	AllowRepeatedSequences bool `help:"Continue even if a parent's sequence counter cannot be restored. Applications that keep sequence numbers, such as ClickHouse, can then lose data."`
}

// RestoreOptions returns the options that follow from the flags and the environment.
func (f *SequenceFlags) RestoreOptions(warnings io.Writer) restore.Options {
	opts := restore.Options{Password: sync.OnceValue(func() string { return restorePassword(warnings) })}
	if f.AllowRepeatedSequences {
		named := map[string]bool{} // a dry run may precede the real one
		opts.Lagging = func(text string) {
			if !named[text] {
				named[text] = true
				fmt.Fprintf(warnings, "sequence numbers may repeat: %s\n", Printable(text))
			}
		}
	}
	return opts
}

// ExplainRestore adds the remedy to a restore.DeniedError or LagError.
func ExplainRestore(err error) error {
	if denied, ok := errors.AsType[*restore.DeniedError](err); ok {
		text := Printable(denied.Error()) + ", so nothing was written: authenticate with --auth SCHEME:AUTH"
		if denied.MaybeUnfinished {
			text += "; if an interrupted run left this ACL, that run had another password: finish it as the same user, " +
				"with the same ~/.quoll_restore_password or QUOLL_RESTORE_PASSWORD"
		}
		return ExplainAs(text, err)
	}
	if _, lags := errors.AsType[*restore.LagError](err); !lags {
		return err
	}
	return WithCode("SequencesWouldRepeat", fmt.Errorf("%w; an application that keeps them, such as ClickHouse, can lose data, "+
		"so nothing was written: remove the cause, or accept that with --allow-repeated-sequences", err))
}

// RepeatAdvice says how a restore that ended with restore.ErrIncomplete is finished.
func RepeatAdvice(err error) string {
	if _, refused := errors.AsType[*client.Error](err); refused {
		return "remove the cause below, and then repeat the command"
	}
	return "repeating the command finishes it"
}

// restorePassword returns the secret that protects an anonymous client's unfinished znodes. It is
// random, because other clients may know everything that is restored, and it outlives the process,
// so that the next run can finish the work of one that was killed.
func restorePassword(warnings io.Writer) string {
	if password := os.Getenv("QUOLL_RESTORE_PASSWORD"); password != "" {
		return password
	}
	password, err := storedPassword()
	if err != nil {
		fmt.Fprintf(warnings, "cannot keep a password for protected znodes (%v): if this command is interrupted, "+
			"finishing it takes their owner's credentials; QUOLL_RESTORE_PASSWORD or --auth avoids that\n", err)
		return rand.Text()
	}
	return password
}

// storedPassword reads the user's password file, which it creates at first use.
func storedPassword() (string, error) {
	home, err := os.UserHomeDir()
	if err != nil {
		return "", err
	}
	name := filepath.Join(home, ".quoll_restore_password")
	text, err := os.ReadFile(name)
	if errors.Is(err, fs.ErrNotExist) {
		err = createPassword(name)
		if err == nil || errors.Is(err, fs.ErrExist) { // another command was first
			text, err = os.ReadFile(name)
		}
	}
	password := strings.TrimSpace(string(text))
	if err == nil && password == "" {
		err = fmt.Errorf("%s is empty", name)
	}
	return password, err
}

// createPassword never replaces the file, and never leaves it incomplete.
func createPassword(name string) error {
	f, err := os.CreateTemp(filepath.Dir(name), filepath.Base(name)) // only its owner may read it
	if err != nil {
		return err
	}
	defer func() { _ = os.Remove(f.Name()) }() // a leftover is harmless
	_, err = fmt.Fprintln(f, rand.Text())
	err = errors.Join(err, f.Sync(), f.Close())
	if err != nil {
		return err
	}
	return os.Link(f.Name(), name)
}
