package cli

import (
	"fmt"
	"io"
)

// SequenceWarnings reports the parents whose sequence numbers a restore or a load cannot continue.
// Most are known before the first write, and the rest only afterwards.
type SequenceWarnings struct {
	Out   io.Writer
	named map[string]bool
}

// Name prints those of the descriptions that it has not printed yet.
func (w *SequenceWarnings) Name(lagging []string) {
	if w.named == nil {
		w.named = map[string]bool{}
	}
	for _, text := range lagging {
		if !w.named[text] {
			w.named[text] = true
			fmt.Fprintf(w.Out, "sequence numbers may repeat: %s\n", Printable(text))
		}
	}
}

// Explain says what is at stake, if any parent was named. It comes last, because a long listing
// may have followed the names.
func (w *SequenceWarnings) Explain() {
	if len(w.named) > 0 {
		fmt.Fprintln(w.Out, "an application that keeps the sequence numbers of a parent named above, "+
			"such as ClickHouse, can lose data: restore the whole ensemble for it, as in docs/operate/BACKUP.md")
	}
}
