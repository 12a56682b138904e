package compare

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"quoll/cmd/internal/bench/measure"
	"quoll/cmd/internal/bench/table"
	"quoll/secure"
	"quoll/transport/client"
)

// generateCertificates runs quoll certs and loads the clients' credentials.
func (c *comparison) generateCertificates() error {
	dir := filepath.Join(c.dir, "certificates")
	if out, err := exec.CommandContext(c.ctx, c.Program, "certs", dir).CombinedOutput(); err != nil {
		return fmt.Errorf("generate certificates: %w: %s", err, strings.TrimSpace(string(out)))
	}
	var err error
	c.tlsFiles = tlsFiles{authority: filepath.Join(dir, "ca.pem"), server: filepath.Join(dir, "server.pem")}
	settings := secure.Settings{TrustStore: secure.Store{Location: c.tlsFiles.authority}}
	c.credentials, err = secure.Open(settings, secure.ForClient, secure.World{Now: time.Now})
	return err
}

// tlsFiles are the paths of the CA's and the servers' certificates.
type tlsFiles struct{ authority, server string }

// config returns the TLS settings for zoo.cfg. Clients present no certificate.
func (f tlsFiles) config(system table.System) []string {
	lines := []string{"ssl.keyStore.location=" + f.server, "ssl.trustStore.location=" + f.authority, "ssl.clientAuth=none"}
	if system == table.ZooKeeper { // only Netty supports TLS
		lines = append(lines, "serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory")
	}
	return lines
}

// tlsIdle measures the memory of sessions over TLS that only ping, as the row "idle" does without TLS.
func (c *comparison) tlsIdle() error {
	return c.idleRow("tls-idle", func(e *ensemble) []string { return e.SecureServers() }, "--tls-ca="+c.tlsFiles.authority)
}

// tlsPairs limits the runs with and without TLS. The ratio of a single pair is mostly noise.
const tlsPairs = 5

// tlsWorkloads measures load over TLS 1.3.
func (c *comparison) tlsWorkloads() error {
	warm := false
	for _, w := range workloads {
		row, share := "tls-"+w.row, "tls-"+w.row+"-share"
		if c.result.Row(row) == nil && c.result.Row(share) == nil {
			continue
		}
		if !warm {
			if err := c.warmUp(); err != nil {
				return err
			}
			warm = true
		}
		if err := c.tlsWorkload(w, row, share); err != nil {
			return fmt.Errorf("row %s: %w", row, err)
		}
	}
	return nil
}

// tlsWorkload measures the systems in alternating rounds. For the row share, a plaintext run follows
// each of Quoll's runs, so that the machine's noise affects both.
func (c *comparison) tlsWorkload(w workload, row, share string) error {
	paired := c.result.Row(share) != nil
	systems, running := c.running()
	var plain table.Rounds
	reports, err := alternate(c.tlsRounds(paired), systems, func(system table.System) (*measure.Report, error) {
		e, o := running[system], c.workloadOptions(w, 0)
		o.Servers, o.Access = e.SecureServers(), client.Options{TLS: c.credentials}
		report, err := c.loadAndSettle(e, o)
		if err != nil || !paired || system != table.Quoll {
			return report, err
		}
		plainReport, err := c.loadAndSettle(e, c.workloadOptions(w, 0))
		if err == nil {
			plain = append(plain, plainReport)
		}
		return report, err
	})

	c.addRounds(row, systems, reports)
	c.result.SetRounds(row, reports, w.value)
	if len(plain) > 0 {
		c.addRun(share, table.Quoll, plain...)
		c.result.Set(share, table.Quoll, 100*reports[table.Quoll].Relative(plain, w.value).Median)
	}
	return err
}

// tlsRounds returns the number of rounds of a TLS row.
func (o *Options) tlsRounds(paired bool) int {
	switch {
	case o.Baseline != "": // two builds differ so little that the ratio needs a confidence interval
		return o.Rounds
	case paired:
		return max(o.Repeat, min(o.Rounds, tlsPairs))
	}
	return o.Repeat
}
