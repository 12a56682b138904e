package peers

// LoopbackRemedy is the advice for a server whose peer ports are bound to a loopback address.
const LoopbackRemedy = "set quorumListenOnAllIPs=true, or make the host in the server's own server.N line resolve to " +
	"its network address (Debian's /etc/hosts maps it to 127.0.1.1), and restart it"
