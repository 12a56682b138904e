package imagetest

import (
	"cmp"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"quoll/cmd/internal/clitest"
)

// image is a target of the Dockerfile, built on a stand-in for Alpine: this machine's /usr with
// BusyBox as sh. Its RUN lines are executed, with apk and adduser imitated.
type image struct {
	root            string
	env, volumes    []string
	user            string
	entrypoint, cmd []string
}

// standIn creates the base in the working directory. What a package provides is hidden until apk
// adds it.
const standIn = `
mkdir -p bin sbin dev proc etc usr/local local/bin no-zones && mkdir -m 1777 tmp
ln -s usr/lib lib && ln -s usr/lib64 lib64 && ln -s "$(command -v busybox)" bin/sh
cp -a /etc/alternatives etc/
echo root:x:0:0::/:/bin/sh >etc/passwd && echo root:x:0: >etc/group
echo 'nameserver 127.0.0.1' >etc/resolv.conf
for program in bash curl nc su-exec; do ln -s /usr/bin/false bin/$program; done
touch local/bin/quoll`

const imitations = `
apk() {
	for package; do
		case $package in
		add | --no-cache) ;;
		bash | curl) ln -sf /usr/bin/$package /bin/ ;;
		netcat-openbsd) ln -sf /usr/bin/nc.openbsd /bin/nc ;;
		tzdata) rmdir /no-zones ;;
		su-exec)
			rm /bin/su-exec
			printf '%s\n' '#!/bin/sh' 'user=$1; shift' \
				'exec /usr/bin/setpriv --reuid "${user%:*}" --regid "${user#*:}" --clear-groups "$@"' >/sbin/su-exec
			chmod +x /sbin/su-exec
			;;
		*) echo "the stand-in has no package $package" && return 1 ;;
		esac
	done
}
adduser() { # -D -H -u ID NAME
	echo "$5:x:$4:$4::/:/bin/sh" >>/etc/passwd && echo "$5:x:$4:" >>/etc/group
}
`

// mountBase mounts what the stand-in takes from this machine in the root $1. $2 is quoll.
const mountBase = `
mount -o bind,ro /usr "$1/usr"
mount --bind "$1/local" "$1/usr/local"
mount -o bind,ro "$2" "$1/usr/local/bin/quoll"
mount --bind /dev "$1/dev"
[ ! -d "$1/no-zones" ] || mount --bind "$1/no-zones" "$1/usr/share/zoneinfo"
`

const searchPath = "PATH=/usr/local/bin:/bin:/sbin:/usr/bin:/usr/sbin"

// shell runs a script on this machine.
func shell(t *testing.T, dir, script string, args ...string) {
	t.Helper()
	cmd := exec.Command("sh", append([]string{"-ec", script, "sh"}, args...)...)
	cmd.Dir = dir
	cmd.SysProcAttr = &syscall.SysProcAttr{Unshareflags: syscall.CLONE_NEWNS} // mounts end with it
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "%s\n%s", script, out)
}

// instructions returns those of a stage and of the stages that it is built on. The last stage is "".
func instructions(t *testing.T, target string) []string {
	text := clitest.ReadFile(t, repository+"packaging/docker", "Dockerfile")
	text = strings.ReplaceAll(regexp.MustCompile(`(?m)^#.*\n`).ReplaceAllString(text, ""), "\\\n", " ")
	stages := map[string][]string{}
	for _, stage := range strings.Split("\n"+text, "\nFROM ")[1:] {
		lines := strings.Split(strings.TrimSpace(stage), "\n")
		parent, name, _ := strings.Cut(lines[0], " AS ")
		stages[name] = slices.Concat(stages[parent], lines[1:])
		stages[""] = stages[name]
	}
	require.NotEmpty(t, stages[target])
	return stages[target]
}

// build skips the test unless packaging/test/deployments runs it.
func build(t *testing.T, target string) *image {
	if os.Getenv("QUOLL_TEST_IMAGE") == "" {
		t.Skip("needs root and namespaces: run packaging/test/deployments")
	}
	im := &image{root: t.TempDir(), env: []string{searchPath, clitest.AsCommand + "=1"}, user: "0:0"}
	shell(t, im.root, "chmod 755 .;"+standIn)
	for _, line := range instructions(t, target) {
		switch verb, rest, _ := strings.Cut(line, " "); verb {
		case "RUN":
			shell(t, "", mountBase+`exec chroot "$1" /usr/bin/env -i `+searchPath+` sh -ec "$3"`, im.root, self(t), imitations+rest)
		case "COPY":
			if sources, found := strings.CutSuffix(rest, " /usr/local/bin/"); found && !strings.HasPrefix(rest, "--from") {
				// COPY keeps the modes of a checkout, which may be readable only by its owner.
				shell(t, repository, "umask 077; cp "+sources+` "$1/local/bin/"`, im.root)
			}
		case "ENV":
			im.env = append(im.env, strings.Fields(rest)...)
		case "USER":
			im.user = rest
		case "VOLUME", "ENTRYPOINT", "CMD":
			list := map[string]*[]string{"VOLUME": &im.volumes, "ENTRYPOINT": &im.entrypoint, "CMD": &im.cmd}[verb]
			require.NoError(t, json.Unmarshal([]byte(rest), list))
		default:
			require.Contains(t, []string{"EXPOSE", "HEALTHCHECK"}, cmp.Or(verb, "EXPOSE"))
		}
	}
	return im
}

func self(t *testing.T) string {
	name, err := os.Executable()
	require.NoError(t, err)
	name, err = filepath.EvalSymlinks(name)
	require.NoError(t, err)
	return name
}
