package config

import (
	"quoll/internal/properties"
	"quoll/secure"
)

const (
	adminHost = "admin.serverAddress"
	adminPort = "admin.serverPort"

	defaultAdminPort = 8080
)

// adminCfg holds the admin.* keys, which depend on each other.
type adminCfg struct {
	enabled, disabled bool // from admin.enableServer
	host              string
	port              toolPort
}

// adminOff is the consequence of an invalid admin.* value. ZooKeeper also starts without its admin
// server in that case.
const adminOff = "the admin server is disabled"

// setAdminPort reads the port.
func setAdminPort(z *zooCfg, value string) error {
	err := setToolPort(func(z *zooCfg) *toolPort { return &z.admin.port })(z, value)
	z.admin.disabled = z.admin.disabled || err != nil
	return err
}

func setAdmin(z *zooCfg, value string) error {
	on, err := properties.Bool(value)
	z.admin.enabled = on
	z.admin.disabled = z.admin.disabled || !on
	return err
}

func setAdminHost(z *zooCfg, value string) (err error) {
	z.admin.host, err = z.parseClientHost(adminHost, value)
	z.admin.disabled = z.admin.disabled || err != nil
	return err
}

// setAdminFlag parses a key that restricts access. An invalid value disables the admin server.
func setAdminFlag(field func(*Config) *bool) func(*zooCfg, string) error {
	return func(z *zooCfg, value string) error {
		err := keyFlag(field, true)(z, value)
		z.admin.disabled = z.admin.disabled || err != nil
		return err
	}
}

// AdminHasTLS reports whether the admin server accepts TLS connections.
func (c *Config) AdminHasTLS() bool { return c.AdminAddress != "" && (c.AdminTLS || c.MixedAdminPort) }

// AdminCertificates returns the admin server's TLS settings. Browsers usually have no client
// certificate, so none is required unless AdminClientAuth is set.
func (c *Config) AdminCertificates() secure.Settings {
	settings := c.LinkCertificates
	settings.ClientAuth = "none"
	settings.ClientHostname = secure.No
	if c.AdminClientAuth {
		settings.ClientAuth = "need"
	}
	return settings
}

// finishAdmin determines the admin server's address. ZooKeeper 3.9 enables the admin server by
// default and later versions do not. In Quoll, setting its address or port enables it.
func (z *zooCfg) finishAdmin() {
	a := &z.admin
	if a.disabled || (!a.enabled && a.host == "" && !a.port.set) {
		return
	}
	if !a.port.set {
		a.port = toolPort{set: true, number: defaultAdminPort}
	}
	z.cfg.AdminAddress = a.port.address(a.host)
	if z.cfg.AdminClientAuth && z.cfg.MixedAdminPort && !z.cfg.AdminTLS {
		z.warn(z.at("admin.needClientAuth"), "does not apply to plain HTTP, which this port accepts: also set admin.forceHttps=true")
	}
}
