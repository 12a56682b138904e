// Package znodecmd implements the commands that read, write and watch znodes, under the names that
// ZooKeeper's shell uses.
//
// Each is a verb: a struct whose tagged fields are its flags and arguments, with a method that runs
// it in a session. Three front ends share the verbs:
//
//   - quoll VERB opens a session for one verb (oneshot.go).
//   - quoll shell keeps a session open and reads verbs from a terminal or a script (shell.go).
//   - quoll zkcli does the same with the syntax and output of zkCli.sh (zkcli*.go).
//
// A oneShot field in Commands makes a verb available in all three.
package znodecmd
