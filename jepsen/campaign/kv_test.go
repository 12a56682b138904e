package campaign

import (
	"bytes"
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"quoll/jepsen/verdict"
)

// store is a Client for a map, with an optional defect.
type store struct {
	defect string

	mu          sync.Mutex
	calls       int
	data, cache map[string]string
}

// apply is all three operations. It sets the key unless value is empty or old does not match.
func (s *store) apply(ctx context.Context, key, old, value string) (found string, err error) {
	switch s.defect {
	case "never answers":
		<-ctx.Done()
		return "", ctx.Err()
	case "errors only":
		return "", errors.New("no")
	}
	time.Sleep(3 * time.Millisecond) // of the fake clock, so that operations overlap
	s.mu.Lock()
	defer s.mu.Unlock()
	s.calls++
	found, now := s.data[key], s.calls%7 == 0
	if now && s.defect == "loses messages" {
		if err = errors.New("timeout"); s.calls%2 == 0 {
			return "", err
		}
	}
	switch {
	case value == "" && s.defect == "stale cache":
		if now {
			s.cache[key] = found
		}
		return s.cache[key], nil
	case value == "" || now && s.defect == "drops writes":
	case old == "" || old == found:
		s.data[key] = value
	case s.defect == "swaps blindly":
		s.data[key], found = value, old
	}
	return found, err
}

func (s *store) Read(ctx context.Context, key string) (string, error) {
	return s.apply(ctx, key, "", "")
}

func (s *store) Write(ctx context.Context, key, value string) error {
	_, err := s.apply(ctx, key, "", value)
	return err
}

func (s *store) CompareAndSwap(ctx context.Context, key, old, value string) (bool, error) {
	if s.defect == "cannot swap" {
		return false, errors.ErrUnsupported
	}
	found, err := s.apply(ctx, key, old, value)
	return found == old, err
}

func (s *store) Close() error { return nil }

func TestBrokenStores(t *testing.T) {
	for defect, want := range map[string]verdict.Verdict{
		"none": verdict.Valid, "loses messages": verdict.Valid, "cannot swap": verdict.Inconclusive,
		"drops writes": verdict.Invalid, "stale cache": verdict.Invalid, "swaps blindly": verdict.Invalid,
		"never answers": verdict.Invalid, "errors only": verdict.Invalid,
	} {
		t.Run(defect, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s, target := &store{defect: defect, data: map[string]string{}, cache: map[string]string{}}, Running([]string{"a", "b"})
				target.Connect = func(context.Context, string) (Client, error) { return s, nil }
				res, err := Run(t.Context(), Options{Target: target, Clients: 4, Rate: 1000, For: time.Second}, nil)
				require.NoError(t, err)
				require.Equal(t, want, res.Verdict, res.Reason)

				var b bytes.Buffer
				require.NoError(t, res.Record.Write(&b))
				again, err := ReadRecord(&b)
				require.NoError(t, err)
				run := again.Report(time.Minute)
				require.Equal(t, want, run.Verdict)
				if defect == "stale cache" {
					require.Contains(t, run.Violations[0].Text, "that value was stale")
					require.NotEmpty(t, run.Violations[0].History)
				}
			})
		})
	}
}
