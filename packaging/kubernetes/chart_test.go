package kubernetes_test

import (
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	monitoring "github.com/prometheus-operator/prometheus-operator/pkg/apis/monitoring/v1"
	"github.com/stretchr/testify/require"
	apps "k8s.io/api/apps/v1"
	batch "k8s.io/api/batch/v1"
	core "k8s.io/api/core/v1"
	networking "k8s.io/api/networking/v1"
	policy "k8s.io/api/policy/v1"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/intstr"
	"sigs.k8s.io/yaml"
)

// everything turns on each optional part of the chart.
const everything = "voters=5,retiring=2,observers=2,maxUnavailable=2,spread.nodes=preferred,spread.zones=required," +
	"storage.className=fast,storage.logSize=1Gi,storage.logClassName=faster,superuser.secretName=super," +
	"tls.client.secretName=a,tls.client.plaintext=false,tls.quorum.secretName=b,backup.enabled=true,backup.claimName=backups," +
	"metrics.serviceMonitor.enabled=true,metrics.serviceMonitor.labels.release=prometheus,imagePullSecrets[0].name=pull," +
	"initContainers[0].name=extra,extraEnv[0].name=GOGC,extraVolumes[0].name=jaas,extraVolumes[0].secret.secretName=jaas," +
	"extraVolumeMounts[0].name=jaas,extraVolumeMounts[0].mountPath=/jaas,podLabels.team=a,podAnnotations.note=b," +
	"serviceAccountName=quoll,affinity.podAntiAffinity.preferredDuringSchedulingIgnoredDuringExecution[0].weight=1," +
	"affinity.podAntiAffinity.preferredDuringSchedulingIgnoredDuringExecution[0].podAffinityTerm.topologyKey=rack," +
	"service.type=LoadBalancer,service.annotations.note=a,service.labels.team=a,service.loadBalancerClass=example.org/lb," +
	"service.loadBalancerSourceRanges={10.0.0.0/8},service.externalTrafficPolicy=Local,service.ipFamilyPolicy=SingleStack," +
	"service.trafficDistribution=PreferClose,service.nodePorts.clientTLS=32281,networkPolicy.enabled=true," +
	"networkPolicy.clients[0].podSelector.matchLabels.app=kafka,networkPolicy.metrics[0].podSelector.matchLabels.app=prometheus," +
	"networkPolicy.extraIngress[0].ports[0].port=8080," +
	"nodeSelector.disk=ssd,tolerations[0].operator=Exists,priorityClassName=high,fullnameOverride=a234567890123456789012345678901234567890123"

func render(args ...string) (string, error) {
	out, err := exec.Command("helm", append([]string{"template", "quoll", chart, "--namespace=default", "--set=image=quoll:new"}, args...)...).CombinedOutput()
	return string(out), err
}

// manifests are the objects of a file that refer to each other.
type manifests struct {
	services map[string]core.Service
	budgets  map[string]policy.PodDisruptionBudget
	sets     []apps.StatefulSet
	monitors []monitoring.ServiceMonitor
	policies []networking.NetworkPolicy
	jobs     []batch.CronJob
}

func decode[T any](object string) (v T) {
	must(yaml.UnmarshalStrict([]byte(object), &v))
	return v
}

// validate has the API server validate each object. ServiceMonitors are checked against the operator's types.
func validate(text string) (*manifests, error) {
	m := &manifests{services: map[string]core.Service{}, budgets: map[string]policy.PodDisruptionBudget{}}
	for object := range strings.SplitSeq(text, "\n---\n") {
		var head meta.PartialObjectMetadata
		if err := yaml.Unmarshal([]byte(object), &head); err != nil {
			return nil, err
		}
		if head.APIVersion == monitoring.SchemeGroupVersion.String() && head.Kind == monitoring.ServiceMonitorsKind {
			m.monitors = append(m.monitors, decode[monitoring.ServiceMonitor](object))
			continue
		}
		group := map[bool]string{false: "/apis/", true: "/api/"}[head.APIVersion == "v1"] + head.APIVersion
		plural := strings.Replace(strings.ToLower(head.Kind)+"s", "policys", "policies", 1)
		if err := call("POST", group+"/namespaces/default/"+plural+"?dryRun=All&fieldValidation=Strict", object, nil); err != nil {
			return nil, err
		}
		switch head.Kind {
		case "Service":
			m.services[head.Name] = decode[core.Service](object)
		case "PodDisruptionBudget":
			m.budgets[head.Name] = decode[policy.PodDisruptionBudget](object)
		case "NetworkPolicy":
			m.policies = append(m.policies, decode[networking.NetworkPolicy](object))
		case "CronJob":
			m.jobs = append(m.jobs, decode[batch.CronJob](object))
		case "StatefulSet":
			m.sets = append(m.sets, decode[apps.StatefulSet](object))
		}
	}
	return m, nil
}

// checkManifests verifies that the objects are valid and find each other.
func checkManifests(t *testing.T, text string) *manifests {
	m, err := validate(text)
	require.NoError(t, err)
	require.Len(t, m.services, 2)
	require.NotEmpty(t, m.sets)
	for _, set := range m.sets {
		pod := labels.Set(set.Spec.Template.Labels)
		require.Equal(t, set.Spec.Selector, m.budgets[set.Name].Spec.Selector)
		ports := map[string]int32{}
		for _, port := range set.Spec.Template.Spec.Containers[0].Ports {
			ports[port.Name] = port.ContainerPort
		}
		for _, service := range m.services {
			require.True(t, labels.SelectorFromSet(service.Spec.Selector).Matches(pod), service.Name)
			for _, port := range service.Spec.Ports {
				require.Equal(t, port.Port, ports[port.Name], port.Name)
				if port.Name != "metrics" { // a service mesh would wait to detect the protocol
					require.Equal(t, new("tcp"), port.AppProtocol, port.Name)
				}
			}
		}
		headless := m.services[set.Spec.ServiceName]
		require.Equal(t, core.ClusterIPNone, headless.Spec.ClusterIP)
		require.True(t, headless.Spec.PublishNotReadyAddresses)

		volumes := map[string]bool{}
		for _, v := range set.Spec.Template.Spec.Volumes {
			volumes[v.Name] = true
		}
		for _, claim := range set.Spec.VolumeClaimTemplates {
			volumes[claim.Name] = true
		}
		for _, mount := range set.Spec.Template.Spec.Containers[0].VolumeMounts {
			require.True(t, volumes[mount.Name], mount.Name)
		}
	}
	return m
}

func TestChart(t *testing.T) {
	t.Parallel()
	var m *manifests
	for _, values := range []string{"voters=3", "maintenance=true,metrics.enabled=false,spread.nodes=none,spread.zones=none", everything} {
		require.NoError(t, run("helm", "lint", "--strict", chart, "--set=image=quoll:new", "--set", values))
		text, err := render("--set", values)
		require.NoError(t, err, text)
		m = checkManifests(t, text)
	}

	for _, set := range m.sets {
		pod := set.Spec.Template.Spec
		require.Equal(t, "quoll", pod.ServiceAccountName)
		require.Len(t, pod.Affinity.PodAntiAffinity.PreferredDuringSchedulingIgnoredDuringExecution, 2)
	}

	// Prometheus finds each server once, under the job name in the alerting rules.
	monitor := m.monitors[0].Spec
	for name, service := range m.services {
		selected := labels.SelectorFromSet(monitor.Selector.MatchLabels).Matches(labels.Set(service.Labels))
		require.Equal(t, name == m.sets[0].Spec.ServiceName, selected, name)
		if selected {
			require.Equal(t, "quoll", service.Labels[monitor.JobLabel])
			require.Contains(t, service.Spec.Ports, core.ServicePort{Name: monitor.Endpoints[0].Port, Port: 7000})
		}
	}
}

// Server-side apply can switch to OnDelete only if the chart owns every field of rollingUpdate. A
// server that drops maxUnavailable must not be sent it, or the release would never appear synced.
func TestChartOwnsMaxUnavailableWhereItHasADefault(t *testing.T) {
	t.Parallel()
	for version, owned := range map[string]bool{
		"1.34.3": false, "1.36.9": false, "1.37.0": true, "v1.37.0-eks-1a2b3c4": true, "1.38.1+k3s1": true,
	} {
		text, err := render("--kube-version", version, "--set=observers=1")
		require.NoError(t, err, text)
		want := &apps.RollingUpdateStatefulSetStrategy{Partition: new(int32(0))}
		if owned {
			want.MaxUnavailable = new(intstr.FromInt32(1))
		}
		for _, set := range checkManifests(t, text).sets {
			require.Equal(t, want, set.Spec.UpdateStrategy.RollingUpdate, version)
		}
	}
}

// The chart cannot own a default that an earlier chart, or an earlier Kubernetes, has left.
func TestRescueAdviceNamesClientSideApply(t *testing.T) {
	t.Parallel()
	for _, file := range []string{"values.yaml", "templates/_checks.tpl"} {
		text, err := os.ReadFile(chart + "/" + file)
		require.NoError(t, err)
		require.Regexp(t, `(?s)OnDelete.{0,250}--server-side=false`, string(text), file)
	}
}

// Numbers from a values file are floats to Helm, and Kubernetes expands $(NAME).
func TestConfigValues(t *testing.T) {
	t.Parallel()
	file := work + "/values.yaml"
	require.NoError(t, os.WriteFile(file, []byte(`{voters: 5, config: {jute.maxbuffer: 4194304, skipACL: "no", audit.enable: true, superUser: "a: $(ID) $$"}}`), 0o600))
	text, err := render("--values", file)
	require.NoError(t, err, text)
	env := checkManifests(t, text).sets[0].Spec.Template.Spec.InitContainers[0].Env
	require.Subset(t, strings.Split(env[len(env)-1].Value, "\n"),
		[]string{"jute.maxbuffer=4194304", "skipACL=no", "audit.enable=true", "superUser=a: $$(ID) $$$$", "tickTime=2000"})
}

// Empty volumes start an empty tree only in a new installation, and a TLS client is never sent to 2181.
func TestGeneratedConfiguration(t *testing.T) {
	t.Parallel()
	const strict, guarded = "db.autocreate=false", "db.autocreate=false quoll.bootstrapWhenAllEmpty=true"
	for flags, guard := range map[string]string{
		"":                             guarded, // also what a rollback to the first revision applies
		"--set=bootstrap=false":        strict,
		"--set=bootstrap=true":         "db.autocreate=true",
		"--set-string=bootstrap=false": strict,
		"--set-string=bootstrap=true":  "db.autocreate=true",
		"--is-upgrade --set=tls.client.secretName=a": strict,
		"--is-upgrade --set=bootstrap=true":          "db.autocreate=true",
		"--is-upgrade --set=bootstrap=whenAllEmpty":  guarded,
	} {
		text, err := render(strings.Fields(flags)...)
		require.NoError(t, err, text)
		init := checkManifests(t, text).sets[0].Spec.Template.Spec.InitContainers[0]
		cmd := exec.Command("sh", "-c",
			strings.NewReplacer("$$", "$", ">/conf/zoo.cfg", "", "/data/", t.TempDir()+"/").Replace(init.Command[2]))
		for _, v := range append(init.Env, core.EnvVar{Name: "ID", Value: "1"}) {
			cmd.Env = append(cmd.Env, v.Name+"="+v.Value)
		}
		config, err := cmd.Output()
		require.NoError(t, err)
		keys := regexp.MustCompile(`db\.autocreate=.*|quoll\.bootstrap.*`).FindAllString(string(config), -1)
		require.Equal(t, guard, strings.Join(keys, " "), flags)
		require.NotEqual(t, strings.Contains(flags, "tls"), strings.Contains(string(config), ";2181"), flags)
	}
}

// An upgrade that corrects a first installation gets the strict guard, under which it cannot start.
func TestNotesSayHowToStart(t *testing.T) {
	t.Parallel()
	notes, err := exec.Command("helm", "install", "quoll", chart, "--dry-run=client", "--set=image=quoll:new,bootstrap=false").
		CombinedOutput()
	require.NoError(t, err, "%s", notes)
	require.Contains(t, string(notes), "upgrade with bootstrap=whenAllEmpty")
}

func TestMistakesAreRefused(t *testing.T) {
	t.Parallel()
	for values, want := range map[string]string{
		"image=":                             "image is required",
		"replicas=5":                         "replicas",
		"bootstrap=always":                   "bootstrap",
		"service.type=Ingress":               "type",
		"service.port=1":                     "port",
		"networkPolicy.clients[0].app=kafka": "app",
		"networkPolicy.clients[0].podSelector.app=kafka": "app",
		"voters=4":                         "voters",
		"observers=-1":                     "observers",
		"storage.size=10":                  "size",
		"tls.quorum.secret=a":              "secret",
		"spread.zones=true":                "zones",
		"backup.schedule=nightly":          "schedule",
		"affinity.nodeAfinity.a=b":         "nodeAfinity",
		"config.a=b\nserver.9=c":           "config",
		"maxUnavailable=2":                 "take the quorum",
		"tls.client.plaintext=false":       "no client port",
		"tls.quorum.mode=require":          "set tls.quorum.secretName",
		"tls.quorum.mode=accept":           "set tls.quorum.secretName",
		"backup.enabled=true":              "backup.claimName and superuser.secretName",
		"storage.logClassName=fast":        "needs storage.logSize",
		"extraEnv[0].name=JVMFLAGS":        "ignore JVMFLAGS",
		"extraEnv[0].name=ZOO_CFG_EXTRA":   "ignore ZOO_CFG_EXTRA",
		"fullnameOverride=1st":             "must start with a letter",
		"podLabels.quoll/role=a":           "selects pods",
		"config.reconfigEnabled=true":      "manages the membership",
		`config.server\.4=a:1:2`:           "manages the membership",
		`config.zookeeper\.sslQuorum=true`: "use tls",
		"metrics.enabled=false,metrics.serviceMonitor.enabled=true": "needs metrics.enabled",
		"peerAuth.mode=true": "mode",
		`peerAuth.mode=require,config.quorum\.auth\.enableSasl=true`:                    "contradicts",
		"peerAuth.mode=require,extraEnv[0].name=GODEBUG,extraEnv[0].value=fips140=only": "use tls.quorum.secretName",
	} {
		text, err := render("--set", values)
		require.Error(t, err, values)
		require.Contains(t, text, want, values)
	}
}

func TestPlainManifest(t *testing.T) {
	t.Parallel()
	text, err := os.ReadFile("quoll.yaml")
	require.NoError(t, err)
	set := checkManifests(t, string(text)).sets[0].Spec

	// Each pod is in the server list, under its ID and name.
	var servers []string
	for i := range *set.Replicas {
		id := set.Ordinals.Start + i
		servers = append(servers, fmt.Sprintf("server.%d=quoll-%[1]d.%s:2888:3888;2181", id, set.ServiceName))
	}
	require.Contains(t, set.Template.Spec.Containers[0].Env, core.EnvVar{Name: "ZOO_SERVERS", Value: strings.Join(servers, " ")})

	// It allows the same four-letter words as the chart, which are those that quoll doctor needs.
	values, err := os.ReadFile(chart + "/values.yaml")
	require.NoError(t, err)
	_, words, _ := strings.Cut(string(values), "4lw.commands.whitelist: ")
	words, _, _ = strings.Cut(words, "\n")
	require.Contains(t, words, "mntr")
	whitelist := core.EnvVar{Name: "ZOO_4LW_COMMANDS_WHITELIST", Value: words}
	require.Contains(t, set.Template.Spec.Containers[0].Env, whitelist)

	// Validation finds a field that is misspelled, misplaced or of the wrong type.
	for right, wrong := range map[string]string{
		"podManagementPolicy": "podManagmentPolicy",
		"replicas: 3":         "replicas: three",
		"maxUnavailable: 1":   "maxUnavailable: [1]",
		"apps/v1":             "apps/v1beta9",
		"runAsNonRoot: true":  "readOnlyRootFilesystem: true",
	} {
		require.Contains(t, string(text), right)
		_, err = validate(strings.Replace(string(text), right, wrong, 1))
		require.Error(t, err, wrong)
	}
}

// The job passes the password as an argument only where QUOLL_AUTH would not work.
func TestBackupKeepsThePasswordOutOfItsArguments(t *testing.T) {
	t.Parallel()
	text, err := render("--set=superuser.secretName=super,backup.enabled=true,backup.claimName=backups")
	require.NoError(t, err, text)
	script := checkManifests(t, text).jobs[0].Spec.JobTemplate.Spec.Template.Spec.Containers[0].Command[2]
	const stubs = `find() { :; }
		quoll() { if [ "$2" = --help ]; then "$PROGRAM" "$@"; else printf '%s|%s' "$QUOLL_AUTH" "$*"; fi; }
		`
	for _, c := range []struct {
		program, password string
		asArgument        bool
	}{{"QUOLL", `a "b" $c`, false}, {"QUOLL", "from a file\n", true}, {"QUOLL_RELEASED", `a "b" $c`, true}} {
		cmd := exec.Command("sh", "-ec", stubs+script)
		cmd.Env = append(os.Environ(), "PROGRAM="+os.Getenv(c.program), "SUPER_PASSWORD="+c.password)
		out, failed := cmd.Output()
		require.NoError(t, failed)
		variable, arguments, _ := strings.Cut(string(out), "|")
		require.Equal(t, "digest:super:"+c.password, variable)
		require.Equal(t, c.asArgument, strings.Contains(arguments, "--auth "+variable), "%+v", c)
		require.Equal(t, c.asArgument, strings.Contains(arguments, c.password), "%+v", c)
	}
}
