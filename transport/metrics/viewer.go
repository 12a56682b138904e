package metrics

// Viewer is the sender of one request.
type Viewer interface {
	// Metrics returns the metrics that it may see.
	Metrics() []Metric
	// Key is equal for two viewers only if they may see the same.
	Key() string
}
