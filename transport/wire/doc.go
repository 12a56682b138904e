// Package wire defines the records of ZooKeeper's client protocol: opcodes, error codes, headers,
// requests and responses. Records are plain structs that append themselves to a slice and decode
// themselves from one. The package does no I/O, so the deterministic core may import it.
//
// Both clients and servers use it, so every record can be encoded and decoded. Decode methods are
// straight-line code over a jute.Decoder, whose first error is sticky: check Err at the end. A
// decoded []byte aliases the frame and shares its lifetime; a decoded string is a copy. A nil slice
// is jute's null, which differs from empty (a znode may hold null data), and Append writes back
// what Decode read. Trailing bytes are ignored, as in ZooKeeper.
//
// A request frame consists of a length, a RequestHeader and the operation's request record. A reply
// frame consists of a length, a ReplyHeader and, if the code is OK, the result record:
//
//	operation                          request             result
//	create                             CreateRequest       PathResponse
//	create2, createContainer           CreateRequest       PathStatResponse
//	createTTL                          CreateTTLRequest    PathStatResponse
//	delete, check                      PathVersionRequest  -
//	exists                             PathWatchRequest    Stat
//	getData                            PathWatchRequest    DataResponse
//	getChildren                        PathWatchRequest    ChildrenResponse
//	getChildren2                       PathWatchRequest    Children2Response
//	setData                            SetDataRequest      Stat
//	getACL                             PathRequest         ACLResponse
//	setACL                             SetACLRequest       Stat
//	sync                               PathRequest         PathResponse
//	getEphemerals                      PathRequest         ChildrenResponse (whole paths)
//	getAllChildrenNumber               PathRequest         CountResponse
//	multi, multiRead                   MultiOp ...         MultiResult ...
//	reconfig                           ReconfigRequest     DataResponse
//	addWatch                           AddWatchRequest     ErrorResponse
//	checkWatches, removeWatches        WatcherRequest      -
//	setWatches, setWatches2            SetWatchesRequest   -
//	auth                               AuthRequest         -
//	sasl                               TokenRecord         TokenRecord
//	whoAmI                             -                   WhoAmIResponse
//	ping, closeSession                 -                   -
//
// The handshake (ConnectRequest and ConnectResponse) has no header. ZooKeeper's zookeeper.jute
// defines the layouts, and testdata/golden.txt holds frames captured from a real server.
package wire
