// Package cli holds what all commands share: the console, the flags that select servers and
// credentials, error explanations and output formatting.
package cli
