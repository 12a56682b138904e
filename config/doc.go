// Package config defines a server's configuration, validates it and reads it from a zoo.cfg file.
//
// Every zoo.cfg key has an entry either in keys_*.go, which documents it and sets a field of
// [Config], or in ignored.go, which explains why it has no effect. [Read] collects the settings
// with their file and line, applies them, and then resolves those that depend on each other.
// [Config.Validate] checks a Config however it was built. All errors are reported together, each
// with its line.
//
// This is one of the six packages meant for applications; package quoll lists them.
package config
