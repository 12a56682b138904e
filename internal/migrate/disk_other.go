//go:build !linux

package migrate

import "errors"

var errNoExchange = errors.New("sealing ZooKeeper's directory needs Linux: on this system, stop the whole ensemble and use quoll import or quoll export")

func exchange(_, _ string) error { return errNoExchange }

func canExchange(_, _ string) error { return errNoExchange }

func imitate(_, _ string) {}
