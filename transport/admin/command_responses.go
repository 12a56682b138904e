package admin

import (
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strconv"
	"strings"
)

func (q *query) configuration() (object, error) {
	c := &q.status.Config
	o := object{
		"client_port":                c.ClientPort,
		"data_dir":                   c.DataDir,
		"data_log_dir":               c.DataLogDir,
		"tick_time":                  c.TickTime.Milliseconds(),
		"max_client_cnxns":           c.MaxClientCnxns,
		"min_session_timeout":        c.MinSessionTimeout.Milliseconds(),
		"max_session_timeout":        c.MaxSessionTimeout.Milliseconds(),
		"server_id":                  c.ServerID,
		"client_port_listen_backlog": -1,
	}
	if c.SecureClientPort > 0 {
		o["secure_client_port"] = c.SecureClientPort
	}
	if q.status.Quorum == nil {
		return o, nil
	}
	o["init_limit"] = c.InitLimit
	o["sync_limit"] = c.SyncLimit
	o["election_alg"] = 3
	o["election_port"] = c.ElectionPort
	o["quorum_port"] = c.QuorumPort
	o["peer_type"] = 0
	if c.Observer {
		o["peer_type"] = 1
	}
	return o, nil
}

// list returns the connections with TLS, or those without.
func (q *query) list(secure, details bool) []object {
	all := []object{}
	for _, c := range q.words.connections(q.viewer) {
		if c.Secure != secure {
			continue
		}

		ops := 0
		if c.Reading {
			ops = 1
		}
		o := object{
			"remote_socket_address": c.Remote.String(),
			"interest_ops":          ops,
			"outstanding_requests":  c.Outstanding,
			"packets_received":      c.Received,
			"packets_sent":          c.Sent,
		}
		if details && c.Session != 0 {
			o["session_id"] = int64(c.Session)
			o["last_operation"] = c.LastOperation
			o["established"] = unixMilli(c.Established)
			o["session_timeout"] = c.Timeout.Milliseconds()
			o["last_cxid"] = c.LastCxid
			o["last_zxid"] = int64(c.LastZxid)
			o["last_response_time"], o["last_latency"] = unixMilli(c.LastResponse), c.LastLatency
			o["min_latency"] = c.Latency.Min
			o["avg_latency"] = int64(c.Latency.Avg)
			o["max_latency"] = c.Latency.Max
		}
		all = append(all, o)
	}
	return all
}

func (q *query) connections() (object, error) {
	return object{"connections": q.list(false, true), "secure_connections": q.list(true, true)}, nil
}

func (q *query) dirs() (object, error) {
	return object{"datadir_size": q.status.DataDirSize, "logdir_size": q.status.LogDirSize}, nil
}

func (q *query) environment() (object, error) {
	o := object{"zookeeper.version": q.words.version}
	for _, p := range q.words.host() {
		o[p.Name] = p.Value
	}
	return o, nil
}

// properties omits the entries that are not Java system properties.
func (q *query) properties() (object, error) {
	o := object{}
	for _, p := range q.words.host() {
		if p.Name != "host.name" && !strings.HasPrefix(p.Name, "os.memory.") {
			o[p.Name] = p.Value
		}
	}
	return o, nil
}

func (q *query) hash() (object, error) {
	all := []object{}
	for _, d := range q.status.Digests {
		all = append(all, object{"zxid": int64(d.Zxid), "digest": int64(d.Digest), "digest_version": 2})
	}
	return object{"digests": all}, nil
}

func (q *query) isReadOnly() (object, error) {
	return object{"read_only": q.status.Mode == ModeReadOnly}, nil
}

func (q *query) lastSnapshot() (object, error) {
	if m, ok := q.words.source.(member); ok {
		if zxid, at := m.LastSnapshot(); !at.IsZero() {
			return object{"zxid": strconv.FormatUint(zxid, 16), "timestamp": at.Unix()}, nil
		}
	}
	return object{"zxid": "ffffffffffffffff", "timestamp": -1}, nil
}

func (q *query) members() []MemberStatus {
	if m, ok := q.words.source.(member); ok {
		return m.Members()
	}
	return nil
}

func (q *query) leader() (object, error) {
	if q.status.Quorum == nil {
		return nil, errors.New("server is not initialized")
	}
	for _, m := range q.members() {
		if m.Leads {
			host, _, _ := net.SplitHostPort(m.QuorumAddress)
			return object{"is_leader": q.status.Leader != nil, "leader_id": m.ID, "leader_ip": host}, nil
		}
	}
	return nil, errors.New("there is no leader")
}

// monitor has what mntr prints.
func (q *query) monitor() (object, error) {
	o := object{}
	q.words.monitor(q.viewer, &q.status, func(name string, value any) { o[name] = value })
	return o, nil
}

func (q *query) observers() (object, error) {
	all := []object{}
	for _, m := range q.members() {
		if m.Observer && m.Synced {
			all = append(all, object{"sid": m.ID, "remote_socket_address": m.QuorumAddress})
		}
	}
	return object{"synced_observers": len(all), "observers": all}, nil
}

func (s *Sizes) object() object {
	return object{"last_buffer_size": s.Last, "min_buffer_size": s.Min, "max_buffer_size": s.Max}
}

func (q *query) serverStats() (object, error) {
	s := &q.status
	o := object{
		"version":         q.words.version,
		"read_only":       s.Mode == ModeReadOnly,
		"node_count":      s.NodeCount,
		"client_response": s.Responses.object(),
		"server_stats": object{
			"packets_sent":                 s.Sent,
			"packets_received":             s.Received,
			"fsync_threshold_exceed_count": s.SlowFsyncs,
			"client_response_stats":        s.Responses.object(),
			"data_dir_size":                s.DataDirSize,
			"log_dir_size":                 s.LogDirSize,
			"provider_null":                false,
			"last_processed_zxid":          int64(s.Zxid),
			"outstanding_requests":         s.Outstanding,
			"server_state":                 string(s.Mode),
			"avg_latency":                  s.Latency.Avg,
			"max_latency":                  s.Latency.Max,
			"min_latency":                  s.Latency.Min,
			"num_alive_client_connections": s.Connections,
			"uptime":                       s.Uptime.Milliseconds(),
			"auth_failed_count":            s.AuthFailed,
			"non_mtlsremote_conn_count":    0,
			"non_mtlslocal_conn_count":     0,
		},
	}
	if s.Leader != nil {
		o["proposal_stats"] = s.Leader.Proposals.object()
	}
	return o, nil
}

func (q *query) stats() (object, error) {
	o, err := q.serverStats()
	o["connections"], o["secure_connections"] = q.list(false, false), q.list(true, false)
	return o, err
}

func (q *query) votingView() (object, error) {
	view := object{}
	for _, m := range q.members() {
		if !m.Observer {
			view[strconv.FormatInt(m.ID, 10)] = object{
				"server_addresses":   []string{m.QuorumAddress},
				"election_addresses": []string{m.ElectionAddress},
				"client_address":     m.ClientAddress,
				"learner_type":       "participant",
			}
		}
	}
	return object{"current_config": view}, nil
}

func (q *query) watchSummary() (object, error) {
	sessions, paths, watches := q.words.watchTotals()
	return object{"num_connections": sessions, "num_paths": paths, "num_total_watches": watches}, nil
}

// addresses returns ZooKeeper's multi-address object for a single address.
func addresses(address string) object {
	host, text, _ := net.SplitHostPort(address)
	port, _ := strconv.Atoi(text)
	all := []string{address}
	return object{
		"empty":                          false,
		"all_addresses":                  all,
		"wildcard_addresses":             []string{net.JoinHostPort("0.0.0.0", text)},
		"all_ports":                      []int{port},
		"all_host_strings":               []string{host},
		"reachable_address":              address,
		"all_reachable_addresses":        all,
		"all_reachable_addresses_or_all": all,
		"reachable_or_one":               address,
		"one":                            address,
	}
}

func (q *query) zabState() (object, error) {
	quorum := q.status.Quorum
	if quorum == nil {
		return object{"voting": false, "zabstate": ""}, nil
	}
	_, state, _ := strings.Cut(quorum.Peer, " - ")
	state, _, _ = strings.Cut(state, " - ")
	o := object{
		"myid":        q.status.Config.ServerID,
		"is_leader":   q.status.Leader != nil,
		"voting":      !q.status.Config.Observer,
		"last_zxid":   "0x" + strconv.FormatUint(q.status.Zxid, 16),
		"zab_epoch":   quorum.Epoch,
		"zab_counter": quorum.Counter,
		"zabstate":    state,
	}
	for _, m := range q.members() {
		if m.ID == int64(q.status.Config.ServerID) {
			o["quorum_address"] = addresses(m.QuorumAddress)
			o["election_address"] = addresses(m.ElectionAddress)
			o["client_address"] = m.ClientAddress
		}
	}
	return o, nil
}

func (q *query) setLogLevel() (object, error) {
	var level slog.Level
	if text := q.values.Get("level"); level.UnmarshalText([]byte(text)) != nil {
		return nil, fmt.Errorf("invalid level %q: use set_log_level?level=debug, info, warn or error", text)
	}
	if l, ok := q.words.source.(Leveler); !ok || !l.SetLogLevel(level) {
		return nil, errors.New("the program that embeds this server does not support changing the log level")
	}
	return object{"level": level.String()}, nil
}
