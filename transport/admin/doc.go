// Package admin implements the four-letter words, the admin server's HTTP commands and probes, and
// the status page. The four-letter words match Apache ZooKeeper's format byte for byte, because
// scripts and client libraries parse them: go-zookeeper reads srvr and cons, kazoo envi and ruok,
// and dashboards mntr. All values come from the server through [Source].
//
// Invariants:
//
//   - A word that is not whitelisted reveals nothing, not even whether the server is serving.
//   - While the server is not serving, it executes only the words about the process itself.
//   - A response never contains a password or a password digest.
//   - Paths, session IDs and labelled metrics reach a response only through the request's [Viewer].
//
// From this module, the package imports only metrics and transport/fourletter.
package admin
