package admin

import (
	"context"
	"errors"
	"io"
	"net/http"
	"strconv"
	"time"
)

// Restorer is a Source that can restore its ensemble from an uploaded backup.
type Restorer interface {
	// Restore reads the whole file before it changes anything. Once it has started changing the
	// tree, it continues even if ctx is canceled. The error may be a *Refusal.
	Restore(ctx context.Context, f *File) (*Restored, error)
}

// File is an uploaded backup.
type File struct {
	Client *Client // the uploader
	Body   io.Reader
	Size   int64 // -1 if unknown
}

// Restored is the result of a restore.
type Restored struct {
	Zxid                          uint64 // of the last txn of the restore
	Created, Overwritten, Deleted int
	Notes                         []string // remaining differences from the file
}

// restore handles an uploaded backup. It writes a response only on success.
func (w *Words) restore(out http.ResponseWriter, r *http.Request) error {
	if r.Method != http.MethodPost {
		return Refuse(http.StatusMethodNotAllowed, "restore needs a backup in a POST body: curl -H 'Content-Type: application/octet-stream' --data-binary @FILE")
	}
	restorer, ok := w.source.(Restorer)
	if !ok {
		return Refuse(http.StatusNotImplemented, "this server does not support restore")
	}
	client, err := newClient(r)
	if err != nil {
		return err
	}
	controller := http.NewResponseController(out)
	_ = controller.SetWriteDeadline(time.Time{}) // a large tree takes long; the error only means no deadline support
	done, err := restorer.Restore(r.Context(), &File{Client: client, Body: &upload{r.Body, controller}, Size: r.ContentLength})
	_ = controller.SetWriteDeadline(time.Now().Add(transferTimeout))
	if _, refused := errors.AsType[*Refusal](err); refused {
		return err
	} else if err != nil {
		return Refuse(http.StatusInternalServerError, "%v", err)
	}
	respond(out, http.StatusOK, "restore", object{
		"last_zxid":   "0x" + strconv.FormatUint(done.Zxid, 16),
		"created":     done.Created,
		"overwritten": done.Overwritten,
		"deleted":     done.Deleted,
		"notes":       append([]string{}, done.Notes...),
	}, nil)
	return nil
}

// upload is a request body whose deadline is extended as long as data keeps arriving.
type upload struct {
	io.Reader
	controller *http.ResponseController
}

// Read implements io.Reader.
func (u *upload) Read(b []byte) (int, error) {
	_ = u.controller.SetReadDeadline(time.Now().Add(transferTimeout))
	n, err := u.Reader.Read(b)
	if err != nil {
		_ = u.controller.SetReadDeadline(time.Time{}) // a read timeout would cancel the request
	}
	return n, err
}
