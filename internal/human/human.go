// Package human formats quantities for messages and tables. Machine-readable output does not use it.
package human

import (
	"fmt"
	"math"

	"github.com/dustin/go-humanize"
)

// Bytes formats a size in binary units, with at most one decimal, or two from 1 GiB.
func Bytes[N ~int | ~int64 | ~float64](n N) string {
	units := [...]string{"B", "KiB", "MiB", "GiB", "TiB", "PiB", "EiB"}
	for i, size := 0, float64(n); ; i, size = i+1, size/1024 {
		scale := 10.0
		if i >= 3 {
			scale = 100
		}
		if rounded := math.Round(size*scale) / scale; rounded < 1024 || i == len(units)-1 {
			return fmt.Sprint(rounded, " ", units[i])
		}
	}
}

// Number formats the whole number nearest to n, with commas.
func Number(n float64) string { return humanize.Comma(int64(math.RoundToEven(n))) }

// Count returns a number, which may be formatted already, and a regular noun that agrees with it.
func Count[N int | string](n N, noun string) string {
	if fmt.Sprint(n) != "1" {
		noun += "s"
	}
	return fmt.Sprint(n, " ", noun)
}
