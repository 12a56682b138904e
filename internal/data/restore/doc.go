// Package restore writes znodes back to a running ensemble through ordinary client requests. The
// commands restore --path, load and undo use it from outside, and the admin server's restore
// command from inside a server.
//
// Read returns the tree in a backup or an Apache ZooKeeper snapshot. Subtree compares part of that
// tree with the ensemble and writes the differences. Whole does so for the entire tree, and also
// deletes what the file does not have. Reversal takes back a given set of changes.
//
// Invariants:
//
//   - Every write goes through the leader. Servers therefore always agree, and an interrupted
//     restore leaves a valid tree and can be run again.
//   - A znode that already matches is not written.
//   - An ACL that could block the restore is set last, and no other client gains access meanwhile.
//   - A restore that succeeds leaves no sequence counter behind, unless the caller allows that.
//   - Sessions and ephemerals are left alone: those in the file are skipped, and live ones stay.
//
// The package must never import the server.
package restore
