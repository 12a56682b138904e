package kerberos

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/jcmturner/gokrb5/v8/config"
	"github.com/stretchr/testify/require"

	"quoll/internal/dev/texttest"
	"quoll/internal/textfile"
)

// writeFiles writes the files, in which DIR stands for their directory, and returns it.
func writeFiles(t *testing.T, files map[string]string) string {
	dir := t.TempDir()
	for name, text := range files {
		path := filepath.Join(dir, name)
		require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o700))
		require.NoError(t, os.WriteFile(path, []byte(strings.ReplaceAll(text, "DIR", dir)), 0o600))
	}
	return dir
}

func loadFiles(t *testing.T, files map[string]string) (*config.Config, error) {
	return loadConfig(filepath.Join(writeFiles(t, files), "krb5.conf"))
}

const oddProfile = `text before the first section
[logging]
 default = FILE:/var/log/krb5libs.log
[libdefaults]
 dns_canonicalize_hostname = fallback
 qualify_shortname = ""
 forwardable = on
 renew_lifetime = for ever
 ticket_lifetime = 10h
 OTHER = {
  default_realm = NESTED
 }
 default_realm = LATER
[realms]*
 HERE =
 {
  auth_to_local_names = {
   kdc = nested
  }
  auth_to_local = RULE:[2:$1](^a{2}$)s/a/b/
  kdc = [::1]
  kdc* = "two:750"
  kdc = https://proxy/KdcProxy
 }*
[domain_realm]
 Example.com = HERE # and its subdomains
 example.com = LATER
`

// The layout is that of a Red Hat host that has joined a domain.
func TestProfile(t *testing.T) {
	const ignored = "[libdefaults]\ndefault_realm = IGNORED"
	c, err := loadFiles(t, map[string]string{
		"krb5.conf":    "includedir DIR/d/\nincludedir DIR/none\ninclude DIR/none\n" + oddProfile,
		"d/.a.conf":    ignored,
		"d/a.rpmsave":  ignored,
		"d/a/nested":   ignored,
		"d/b.x.conf":   "\ufeff[libdefaults]\r\n default_realm = HERE\r\ninclude DIR/krb5.conf\r\ninclude DIR/kdcs",
		"d/crypto-pol": ignored + "\npermitted_enctypes = DEFAULT -rc4",
		"kdcs":         "[realms]\nHERE = {\nkdc = one\n}",
	})
	require.NoError(t, err)
	require.Equal(t, "HERE", c.LibDefaults.DefaultRealm)
	require.Equal(t, []config.Realm{{Realm: "HERE", KDC: []string{"one:88", "[::1]:88", "two:750"}}}, c.Realms)
	require.Equal(t, "HERE", c.ResolveRealm("zoo1.example.com"))
	require.Equal(t, 10*time.Hour, c.LibDefaults.TicketLifetime)
	require.True(t, c.LibDefaults.Forwardable)
}

func TestFinalMarkers(t *testing.T) {
	const later = "\n[realms]\nA = {\nkdc = later\n}\nB = {\nkdc = other\n}"
	for first, want := range map[string]string{
		"[realms]\nA = {\nkdc = a\n}":                            "a:88 later:88 other:88",
		"[realms]*\nA = {\nkdc = a\n}\nA = {\nkdc = b\n}":        "a:88 b:88",
		"[realms]\nA* = {\nkdc = a\nkdc = b\n}":                  "a:88 b:88 other:88",
		"[realms]\nA* =\n{\nkdc = a\n}":                          "a:88 other:88",
		"[realms]\nA = {\nkdc = a\n}*":                           "a:88 other:88",
		"[realms]\nA = {\nkdc = a\nkdc* = b\nkdc = c\n}":         "a:88 b:88 other:88",
		"[realms]\nA = {\nkdc = a\nx = {\n}*\n}\n[libdefaults]*": "a:88 later:88 other:88",
	} {
		dir := writeFiles(t, map[string]string{"first": first, "later": later, "both": first + later, "includes": "include DIR/first" + later})
		for _, list := range []string{"first:later", "both", "includes"} {
			c, err := loadConfigList(inDir(dir, list))
			require.NoError(t, err)
			var kdcs []string
			for _, realm := range c.Realms {
				kdcs = append(kdcs, realm.KDC...)
			}
			require.Equal(t, want, strings.Join(kdcs, " "), "%s: %s", list, first)
		}
	}
}

// inDir turns a list of names into a value of KRB5_CONFIG.
func inDir(dir, list string) string {
	return dir + "/" + strings.ReplaceAll(list, ":", string(filepath.ListSeparator)+dir+"/")
}

func TestConfigList(t *testing.T) {
	const realm = "[libdefaults]\ndefault_realm = "
	dir := writeFiles(t, map[string]string{"a": realm + "A", "d/b.conf": realm + "B", "d/a~": realm + "BACKUP", "broken": "[realms"})
	for list, want := range map[string]string{"a": "A", "a:d": "A", "d:a": "B", "none:a:none": "A"} {
		c, err := loadConfigList(inDir(dir, list))
		require.NoError(t, err)
		require.Equal(t, want, c.LibDefaults.DefaultRealm, list)
	}
	_, err := loadConfigList(inDir(dir, "none:none"))
	require.ErrorIs(t, err, os.ErrNotExist)
	_, err = loadConfigList(inDir(dir, "a:broken"))
	require.ErrorContains(t, err, "broken:1")
}

func TestProfileErrors(t *testing.T) {
	for text, want := range map[string]string{
		"[realms":                         "krb5.conf:1: a ] is missing",
		"[realms]\n}":                     "krb5.conf:2: this } closes nothing",
		"[libdefaults]\ndefault_realm A":  "krb5.conf:2: expected NAME = VALUE",
		"module /lib/x.so:y":              "modules are not supported",
		strings.Repeat("#", maxProfile+1): "larger than 4 MiB",
	} {
		_, err := loadFiles(t, map[string]string{"krb5.conf": text})
		require.ErrorContains(t, err, want)
	}
}

func FuzzProfile(f *testing.F) {
	f.Add(oddProfile)
	f.Add("[realms]\n{\n=\n{\nkdc=[\n}\n[domain_realm]\n=")
	f.Fuzz(func(t *testing.T, text string) {
		if strings.Contains(text, "include") {
			t.Skip("would read this host's files")
		}
		c, err := loadFiles(t, map[string]string{"krb5.conf": text})
		require.NotEqual(t, c == nil, err == nil)
	})
}

func TestProfileInTheWrongEncoding(t *testing.T) {
	const more = "\n[libdefaults]\n permitted_enctypes = aes256-cts\n"
	for _, before := range []string{
		"# before any section\n", "[libdefaults]\n", "[logging]\n", "[logging]", "[realms]\nHERE = {\n kdc = a\n}",
	} {
		for _, file := range texttest.Appended(before, more) {
			_, err := loadFiles(t, map[string]string{"krb5.conf": file})
			require.ErrorIs(t, err, textfile.ErrStrayLine, before)
		}
	}
	for _, file := range texttest.Unmarked(more) {
		_, err := loadFiles(t, map[string]string{"krb5.conf": file})
		require.ErrorIs(t, err, textfile.ErrBinary)
	}
}
