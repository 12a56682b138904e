// Package table holds the outcome of a comparison: rows with a figure for each system, their goals,
// and whether the goals were met. It renders them as text, Markdown, JSON and a chart.
//
// It measures nothing and knows the systems only by name.
package table
