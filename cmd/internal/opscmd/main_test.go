package opscmd_test

import (
	"testing"

	"quoll/cmd/internal/app"
	"quoll/cmd/internal/clitest"
)

func TestMain(m *testing.M) { clitest.Main(m, app.Run) }
