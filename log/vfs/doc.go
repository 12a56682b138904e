// Package vfs abstracts the file system. Package log performs all of its I/O through an FS.
//
// OS is the real file system. Mem is an in-memory disk that can simulate power loss: driven by a
// seed, each unsynced sector is kept, lost or garbled, and unsynced directory changes may be
// undone. Fault wraps an FS to count operations and inject failures. Overlay keeps changes to an FS
// in memory. Pinned is OS for a process whose directories may be moved or unmounted.
//
// The log relies on the following contract, and Mem guarantees nothing more:
//
//   - File.Sync makes a file's contents and size durable, but not its name.
//   - FS.SyncDir makes the names in one directory durable, but not the files' contents.
//   - A synced sector of SectorSize bytes is unchanged until it is written again. An unsynced write
//     may corrupt the sectors whose data it changes, but no others.
//   - After a failed File.Sync, the data is readable but must be written again to become durable.
//   - Rename replaces its target atomically.
//
// The package imports no other Quoll package, reads no clock and starts no goroutine.
package vfs
