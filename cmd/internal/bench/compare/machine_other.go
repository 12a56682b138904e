//go:build !linux

package compare

import "math"

func processorModel() string { return "" }

func fileLimit() int { return math.MaxInt32 }
