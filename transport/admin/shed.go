package admin

import (
	"encoding/json"
	"io"
	"net/http"
)

// shedder is an optional part of a Source.
type shedder interface {
	// Shed closes a random percentage of the client connections, and returns their number.
	Shed(percent int) int
}

// shed serves shed_connections. The clients keep their sessions, and reconnect to any server.
func (w *Words) shed(out http.ResponseWriter, r *http.Request) error {
	source, ok := w.source.(shedder)
	if !ok {
		return Refuse(http.StatusNotImplemented, "this server cannot shed connections")
	}
	var body struct{ Percentage json.Number }
	err := json.NewDecoder(io.LimitReader(r.Body, 4096)).Decode(&body)
	percent, invalid := body.Percentage.Float64()
	if r.Method != http.MethodPost || err != nil || invalid != nil || percent < 0 || percent > 100 {
		return Refuse(http.StatusBadRequest, `POST a percentage from 0 to 100, such as {"percentage": 25}`)
	}
	result := object{"connections_shed": source.Shed(int(percent)), "percentage_requested": int(percent)}
	respond(out, http.StatusOK, "shed_connections", result, nil)
	return nil
}
