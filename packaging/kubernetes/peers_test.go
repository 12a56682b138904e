package kubernetes_test

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	apps "k8s.io/api/apps/v1"
)

// Argo CD renders the chart again and again, and applies every difference.
func TestRenderingWithoutAClusterMakesUpNoSecret(t *testing.T) {
	t.Parallel()
	for _, flags := range []string{"", "--is-upgrade", "--set=peerAuth.mode=require"} {
		first, err := render(strings.Fields(flags)...)
		require.NoError(t, err, first)
		second, err := render(strings.Fields(flags)...)
		require.NoError(t, err, second)
		require.Equal(t, first, second)
		require.NotContains(t, first, "kind: Secret")
		require.Empty(t, checkManifests(t, first).policies)
	}
}

// requiresSASL reports whether the servers reject peers without a password. They must agree.
func (r *release) requiresSASL() bool {
	r.Helper()
	servers, requiring := r.servers(), 0
	for _, p := range servers {
		config, err := p.exec(nil, "cat", "/conf/zoo.cfg")
		require.NoError(r, err)
		requiring += strings.Count(config, "\nquorum.auth.serverRequireSasl=true\n")
	}
	require.Contains(r, []int{0, len(servers)}, requiring)
	return requiring > 0
}

// applyWithoutCluster gives the voters the pod template and annotations that Argo CD would.
func (r *release) applyWithoutCluster(values string) {
	r.Helper()
	text, err := exec.Command("helm", "template", "quoll", chart, "--namespace", r.namespace,
		"--show-only=templates/servers.yaml", "--set=image=quoll:new,minReadySeconds=0", "--set", values).Output()
	require.NoError(r, err)
	objects := strings.Split(string(text), "\n---\n")
	require.NoError(r, call("PUT", "/apis/apps/v1/namespaces/"+r.namespace+"/statefulsets/quoll",
		decode[apps.StatefulSet](objects[len(objects)-1]), nil))
	r.awaitRollout()
}

func TestPeersOfANewReleaseAuthenticate(t *testing.T) {
	r := newRelease(t, "peers")
	r.addSecret("jaas", map[string][]byte{"jaas.conf": []byte(
		`Server { org.apache.zookeeper.server.auth.DigestLoginModule required user_bob="placeholder"; }; // no line break`)})
	const values = `config.java\.security\.auth\.login\.config=/jaas/jaas.conf,` +
		`config.authProvider\.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider,` +
		"extraVolumes[0].name=jaas,extraVolumes[0].secret.secretName=jaas," +
		"extraVolumes[0].secret.items[0].key=jaas.conf,extraVolumes[0].secret.items[0].path=jaas.conf," +
		"extraVolumeMounts[0].name=jaas,extraVolumeMounts[0].mountPath=/jaas"
	r.install(values)
	r.startLoad()
	secret := secretData(r.namespace, "quoll-peers")
	require.Len(t, secret["password"], 43)
	unchanged := func() {
		t.Helper()
		require.True(t, r.requiresSASL())
		require.Equal(t, secret, secretData(r.namespace, "quoll-peers"))
	}
	unchanged()

	// The clients' sections still apply, and other users can read neither file.
	out, err := r.pod("quoll-1").exec(nil, "sh", "-c",
		"QUOLL_AUTH=sasl:bob:placeholder quoll whoami && stat -c %a /conf/zoo.cfg /conf/peers.jaas")
	require.NoError(t, err)
	require.Regexp(t, `(?s)bob.*\n640\n640\n$`, out)

	require.ErrorContains(t, r.tryUpgrade("peerAuth.mode=none"), "from require to none")
	r.upgrade("logLevel=info")
	unchanged()
	r.rollback()
	unchanged()
	r.applyWithoutCluster(values)
	r.check("1 2 3")
	unchanged()

	// A server with another password is not admitted.
	require.NoError(t, call("DELETE", r.core+"/secrets/quoll-peers", nil, nil))
	r.addSecret("quoll-peers", map[string][]byte{"password": []byte("another"), "mode": []byte("require")})
	require.NoError(t, call("DELETE", r.core+"/pods/quoll-3", nil, nil))
	r.awaitLog("quoll-1", "wrong password for user")
	require.False(t, r.pod("quoll-3").ready.Load())
}

func TestPeersOfAnExistingReleaseAuthenticateInSteps(t *testing.T) {
	r := newRelease(t, "steps")
	r.install("peerAuth.mode=none")
	r.startLoad()

	// The chart of v0.11.0 left no annotation. Without a cluster, this one cannot read any.
	require.NoError(t, call("PATCH", "/apis/apps/v1/namespaces/steps/statefulsets/quoll",
		map[string]any{"metadata": map[string]any{"annotations": map[string]any{"quoll/peer-auth": nil}}}, nil))
	r.upgrade("peerAuth.mode=")
	require.False(t, r.requiresSASL())
	require.Nil(t, secretData(r.namespace, "quoll-peers"))
	require.ErrorContains(t, r.tryUpgrade("peerAuth.mode=require"), "from none to require")

	var first map[string][]byte
	for i, mode := range []string{"accept", "prefer", "require"} {
		r.upgrade("peerAuth.mode=" + mode)
		r.check("1 2 3")
		if i == 0 {
			first = secretData(r.namespace, "quoll-peers")
		}
		require.Equal(t, first, secretData(r.namespace, "quoll-peers"), mode)
		require.Equal(t, mode == "require", r.requiresSASL(), mode)
	}
	r.upgrade("peerAuth.mode=")
	require.True(t, r.requiresSASL())

	require.NoError(t, call("DELETE", r.core+"/secrets/quoll-peers", nil, nil))
	require.ErrorContains(t, r.tryUpgrade("logLevel=debug"), "quoll-peers is gone")
}

// A release that only Argo CD has ever rendered has no Secret, and starts as before.
func TestPeersWithoutASecretStayAsTheyAre(t *testing.T) {
	r := newRelease(t, "rendered")
	r.install("voters=1,peerAuth.mode=none")
	r.applyWithoutCluster("voters=1")
	require.Len(t, r.pod("quoll-1").Spec.InitContainers, 2)
	require.False(t, r.requiresSASL())
}
