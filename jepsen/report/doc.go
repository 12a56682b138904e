// Package report writes the result of a test run as a self-contained HTML page and as JSON. It adds
// availability, faults and server logs to the report that jepsen/verdict renders.
//
// Invariants: violations come first and can be understood without the rest of the report; faults,
// requests and server logs all use the history's clock; the page loads no files and makes no
// network requests.
package report
