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

// A client must receive each partBytes of a snapshot within transferTimeout.
const (
	transferTimeout = 30 * time.Second
	partBytes       = 256 << 10
)

// snapshot sends the tree or, with streaming=false, leaves it in the data directory. It writes a
// response only on success.
func (w *Words) snapshot(out http.ResponseWriter, r *http.Request) error {
	streaming := true
	if text := r.URL.Query().Get("streaming"); text != "" {
		var err error
		streaming, err = strconv.ParseBool(text)
		if err != nil {
			return Refuse(http.StatusBadRequest, "streaming: %q is neither true nor false", text)
		}
	}
	saver, ok := w.source.(Saver)
	if !ok {
		return Refuse(http.StatusNotImplemented, "this server does not support snapshots")
	}

	controller := http.NewResponseController(out)
	_ = controller.SetWriteDeadline(time.Time{}) // a large tree takes long; the error only means no deadline support
	_ = controller.SetReadDeadline(time.Time{})  // a read timeout would cancel the request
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
	_ = controller.SetWriteDeadline(time.Now().Add(transferTimeout))
	if !streaming {
		respond(out, http.StatusOK, "snapshot", nil, nil)
		return nil
	}

	head.Set("Content-Type", "application/octet-stream")
	head.Set("Content-Length", strconv.FormatInt(s.Size, 10))
	head.Set("Content-Disposition", fmt.Sprintf(`attachment; filename="snapshot.%016x"`, s.Zxid))
	for left := s.Size; left > 0; left -= partBytes {
		_ = controller.SetWriteDeadline(time.Now().Add(transferTimeout))
		if _, err := io.CopyN(out, s.File, min(left, partBytes)); err != nil {
			panic(http.ErrAbortHandler) // the client sees that it has less than Content-Length says
		}
	}
	return nil
}
