package admin

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"time"
)

// Saver is a Source that can provide a snapshot of its tree.
type Saver interface {
	// Snapshot returns the current tree. The error may be a *Refusal.
	Snapshot(ctx context.Context) (*Snapshot, error)
}

// Snapshot is the tree at one zxid, in the format that quoll restore reads. The caller must close
// File.
type Snapshot struct {
	Zxid uint64
	Size int64
	File io.ReadCloser
}

// A client has the time patience to receive each partBytes of a snapshot.
const (
	patience  = 30 * time.Second
	partBytes = 256 << 10
)

// snapshot sends the tree or, with streaming=false, leaves it in the data directory. It writes a
// response only on success.
func (w *Words) snapshot(out http.ResponseWriter, r *http.Request) error {
	streaming := true
	if text := r.URL.Query().Get("streaming"); text != "" {
		var err error
		if streaming, err = strconv.ParseBool(text); err != nil {
			return Refuse(http.StatusBadRequest, "streaming: %q is neither true nor false", text)
		}
	}
	saver, ok := w.source.(Saver)
	if !ok {
		return Refuse(http.StatusNotImplemented, "this server does not support snapshots")
	}
	patient := http.NewResponseController(out)
	_ = patient.SetWriteDeadline(time.Time{}) // a large tree takes long; the error only means no deadline support
	_ = patient.SetReadDeadline(time.Time{})  // or the client seems to be gone
	s, err := saver.Snapshot(r.Context())
	if _, refused := errors.AsType[*Refusal](err); refused {
		return err
	} else if err != nil {
		return Refuse(http.StatusInternalServerError, "%v", err)
	}
	defer s.File.Close()
	head := out.Header()
	head.Set("last_zxid", "0x"+strconv.FormatUint(s.Zxid, 16))
	head.Set("snapshot_size", strconv.FormatInt(s.Size, 10))
	_ = patient.SetWriteDeadline(time.Now().Add(patience))
	if !streaming {
		respond(out, http.StatusOK, "snapshot", nil, nil)
		return nil
	}
	head.Set("Content-Type", "application/octet-stream")
	head.Set("Content-Length", strconv.FormatInt(s.Size, 10))
	head.Set("Content-Disposition", fmt.Sprintf(`attachment; filename="snapshot.%016x"`, s.Zxid))
	for left := s.Size; left > 0; left -= partBytes {
		_ = patient.SetWriteDeadline(time.Now().Add(patience))
		if _, err := io.CopyN(out, s.File, min(left, partBytes)); err != nil {
			panic(http.ErrAbortHandler) // the client sees that it has less than Content-Length says
		}
	}
	return nil
}
