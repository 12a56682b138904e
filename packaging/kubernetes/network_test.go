package kubernetes_test

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	core "k8s.io/api/core/v1"
	networking "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/labels"
)

func rendered(t *testing.T, values string) *manifests {
	text, err := render("--set", values)
	require.NoError(t, err, text)
	return checkManifests(t, text)
}

// openPorts returns the servers' ports that a policy opens to a pod in their namespace.
func openPorts(policy *networking.NetworkPolicy, pod labels.Set) (open []int32) {
	selects := func(peer networking.NetworkPolicyPeer) bool {
		return labels.SelectorFromSet(peer.PodSelector.MatchLabels).Matches(pod)
	}
	for _, port := range []int32{2181, 2281, 2888, 3888, 7000, 8080} {
		names := func(p networking.NetworkPolicyPort) bool { return p.Port.IntVal == port }
		if slices.ContainsFunc(policy.Spec.Ingress, func(rule networking.NetworkPolicyIngressRule) bool {
			return (len(rule.From) == 0 || slices.ContainsFunc(rule.From, selects)) &&
				(len(rule.Ports) == 0 || slices.ContainsFunc(rule.Ports, names))
		}) {
			open = append(open, port)
		}
	}
	return open
}

func TestNetworkPolicy(t *testing.T) {
	t.Parallel()
	require.Empty(t, rendered(t, "voters=3").policies)
	require.Equal(t, []int32{2181, 7000}, openPorts(&rendered(t, "networkPolicy.enabled=true").policies[0], nil))

	m := rendered(t, everything)
	policy := &m.policies[0]
	for _, set := range m.sets {
		pod := labels.Set(set.Spec.Template.Labels)
		require.True(t, labels.SelectorFromSet(policy.Spec.PodSelector.MatchLabels).Matches(pod))
		require.Len(t, openPorts(policy, pod), 6)
		pod["app.kubernetes.io/instance"] = "another-release"
		require.Equal(t, []int32{8080}, openPorts(policy, pod))
	}
	require.Equal(t, []int32{2281, 8080}, openPorts(policy, m.jobs[0].Spec.JobTemplate.Spec.Template.Labels))
	require.Equal(t, []int32{2281, 8080}, openPorts(policy, labels.Set{"app": "kafka"}))
	require.Equal(t, []int32{7000, 8080}, openPorts(policy, labels.Set{"app": "prometheus"}))
}

// The options apply to the clients' Service only. Values from a chart without them still render.
func TestServiceOptions(t *testing.T) {
	t.Parallel()
	m := rendered(t, everything+",fullnameOverride=quoll")
	clients, servers := m.services["quoll"], m.services["quoll-servers"]
	require.Equal(t, core.ServiceTypeLoadBalancer, clients.Spec.Type)
	require.Equal(t, []string{"10.0.0.0/8"}, clients.Spec.LoadBalancerSourceRanges)
	port := core.ServicePort{Name: "client-tls", AppProtocol: new("tcp"), Port: 2281, NodePort: 32281}
	require.Equal(t, []core.ServicePort{port}, clients.Spec.Ports)
	require.Equal(t, "a", clients.Annotations["note"])
	require.Equal(t, "a", clients.Labels["team"])
	require.Empty(t, servers.Spec.Type)
	require.Zero(t, servers.Spec.Ports[0].NodePort)

	require.Empty(t, rendered(t, "service=null,networkPolicy=null").services["quoll"].Spec.Type)
}
