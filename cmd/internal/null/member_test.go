package null

import (
	"errors"
	"io"
	"net"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"quoll/log/vfs"
)

// gatedFile is a log whose fsyncs wait for a token each.
type gatedFile struct {
	vfs.File
	tokens chan struct{}
}

func (gatedFile) Preallocate(int64) error                { return nil }
func (gatedFile) WriteAt(b []byte, _ int64) (int, error) { return len(b), nil }
func (f gatedFile) Sync() error                          { <-f.tokens; return nil }

// The limit would be too high if a response left before a majority had synced its request.
func TestResponsesWaitForAMajority(t *testing.T) {
	for via := range 3 {
		for slow := range 3 {
			synctest.Test(t, func(t *testing.T) {
				var members []*member
				var files []gatedFile
				for i := range 3 {
					files = append(files, gatedFile{tokens: make(chan struct{})})
					members = append(members, newMember(&logFile{file: files[i]}, func(err error) { t.Error(err) }))
					if i == 0 {
						continue
					}
					near, far := net.Pipe()
					defer near.Close()
					go func() {
						_, err := io.ReadFull(far, make([]byte, len(joinWord)))
						if err = errors.Join(err, members[0].lead(far)); err != nil {
							t.Error(err)
						}
					}()
					require.NoError(t, members[i].follow(near))
					synctest.Wait()
				}
				server, client := net.Pipe()
				answered := make(chan byte, 1)
				go func() {
					b := []byte{0}
					_, _ = client.Read(b)
					answered <- b[0]
				}()
				members[via].submit(server, make([]byte, loneBytes), []byte{'r'})
				for _, i := range []int{(slow + 1) % 3, (slow + 2) % 3} {
					synctest.Wait()
					require.Empty(t, answered)
					files[i].tokens <- struct{}{}
				}
				require.EqualValues(t, 'r', <-answered)
				files[slow].tokens <- struct{}{}
				synctest.Wait()
			})
		}
	}
}

func TestFollowerRejectsAnotherMode(t *testing.T) {
	for _, other := range []*member{{tree: newZnodes(nil)}, {leader: &pump{}}} {
		near, far := net.Pipe()
		go func() {
			_, _ = io.ReadFull(far, make([]byte, len(joinWord)))
			_ = other.lead(far)
		}()
		require.ErrorContains(t, new(member).follow(near), "--tree")
		near.Close()
	}
}
