//go:build poison

package poison

// Enabled reports whether the build has the tag poison.
const Enabled = true
