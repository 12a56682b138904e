// Package clitest runs quoll commands and servers for the tests of the command packages. A package
// that uses it calls Main from its TestMain.
package clitest
