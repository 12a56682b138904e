package quoll

import "quoll/config"

// Config configures a server. A Config with only DataDir set is a standalone server on port 2181.
// See [config.Config] for the fields.
type Config = config.Config

// ServerSpec describes an ensemble member and its addresses, as a server.N line of zoo.cfg does.
type ServerSpec = config.ServerSpec

// ConfigError is one error in a configuration.
type ConfigError = config.Error

// Warning describes a setting that has no effect, or a different one than its author may expect.
type Warning = config.Warning

// ReadConfig reads the zoo.cfg at path as Apache ZooKeeper does. Each element of defines is a
// system property: "name=value" for a JVM's -Dname=value. See [config.Read].
func ReadConfig(path string, defines []string) (Config, []Warning, error) {
	return config.Read(path, defines)
}
