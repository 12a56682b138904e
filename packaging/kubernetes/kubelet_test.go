package kubernetes_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/net/dns/dnsmessage"
	core "k8s.io/api/core/v1"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// images maps each image to the variable that names its binary. Its other programs are the host's.
var images = map[string]string{"quoll:new": "QUOLL", "quoll:released": "QUOLL_RELEASED"}

var (
	running sync.Map // *pod by "namespace/name"
	held    sync.Map // the keys of pods whose node is slow to start them
	crashes sync.Map // the error of a server that exited or failed its liveness probe, by namespace
)

// pod has its own network namespace, host name and address, and a root directory for each container.
type pod struct {
	core.Pod
	number int
	ip     netip.Addr // never reused, as in a real cluster
	pause  *exec.Cmd  // holds the namespaces
	ready  atomic.Bool
}

func (p *pod) key() string { return p.Namespace + "/" + p.Name }
func (p *pod) url() string { return "/api/v1/namespaces/" + p.Namespace + "/pods/" + p.Name }
func (p *pod) dir() string { return filepath.Join(work, "pods", string(p.UID)) }

// logFile collects the output of all pods of that name.
func logFile(namespace, name string) string { return filepath.Join(work, namespace+"."+name+".log") }

// runKubelet runs each scheduled pod until it is deleted.
func runKubelet() {
	stream, err := request("GET", "/api/v1/pods?watch=true&resourceVersion=0&timeoutSeconds=3600", nil)
	must(err)
	stops, ip := map[string]context.CancelFunc{}, netip.MustParseAddr(gateway)
	for events := json.NewDecoder(stream); ; {
		var event struct{ Object core.Pod }
		must(events.Decode(&event))
		uid := string(event.Object.UID)
		if event.Object.Spec.NodeName == "" {
			continue
		}
		if stops[uid] == nil {
			ctx, stop := context.WithCancel(context.Background())
			stops[uid], ip = stop, ip.Next()
			go (&pod{Pod: event.Object, number: len(stops), ip: ip}).live(ctx)
		}
		if event.Object.DeletionTimestamp != nil {
			stops[uid]()
		}
	}
}

func (p *pod) live(ctx context.Context) {
	for _, wait := held.Load(p.key()); wait; _, wait = held.Load(p.key()) {
		time.Sleep(50 * time.Millisecond)
	}
	p.pause = exec.Command("sleep", "infinity")
	p.pause.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET | syscall.CLONE_NEWUTS}
	must(p.pause.Start())
	must(run("sh", "-ec", fmt.Sprintf(`ip link add pod%d master pods up type veth peer name eth0 netns %d
		nsenter -t %[2]d -n -u sh -ec 'hostname %s; ip link set lo up mtu 1500; ip link set eth0 up
			ip addr add %s/16 dev eth0'`,
		p.number, p.pause.Process.Pid, p.Name, p.ip)))
	for _, c := range slices.Concat(p.Spec.InitContainers, p.Spec.Containers) {
		p.mount(&c)
	}
	running.Store(p.key(), p)

	err := p.runContainers(ctx)
	switch {
	case ctx.Err() != nil && errors.Is(err, context.Canceled):
	case err == nil && p.Spec.RestartPolicy == core.RestartPolicyNever:
		p.report(core.PodSucceeded, false)
	default:
		crashes.Store(p.Namespace, fmt.Errorf("%s has ended: %w", p.Name, err))
	}
	<-ctx.Done()
	running.Delete(p.key())
	p.pause.Process.Kill()
	p.pause.Wait()
	call("DELETE", p.url(), meta.DeleteOptions{GracePeriodSeconds: new(int64), Preconditions: &meta.Preconditions{UID: &p.UID}}, nil)
}

func (p *pod) runContainers(ctx context.Context) error {
	out, err := os.OpenFile(logFile(p.Namespace, p.Name), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	must(err)
	defer out.Close()
	for _, c := range p.Spec.InitContainers {
		cmd := p.command(context.Background(), &c, expand(c.Command, c.Args)...)
		cmd.Stdout, cmd.Stderr = out, out
		if err = cmd.Run(); err != nil {
			return fmt.Errorf("init container %s: %w", c.Name, err)
		}
	}
	c := &p.Spec.Containers[0]
	ctx, fail := context.WithCancelCause(ctx)
	cmd := p.command(ctx, c, expand(c.Command, c.Args)...)
	cmd.Stdout, cmd.Stderr = out, out
	cmd.Cancel = func() error { p.ready.Store(false); return cmd.Process.Signal(syscall.SIGTERM) }
	cmd.WaitDelay = time.Duration(*p.Spec.TerminationGracePeriodSeconds) * time.Second
	var prober sync.WaitGroup
	prober.Go(func() { fail(p.probe(ctx, c)) })
	err = cmd.Run()
	if ctx.Err() != nil && (cmd.ProcessState == nil || cmd.ProcessState.Sys().(syscall.WaitStatus).Signal() == syscall.SIGTERM) {
		err = context.Cause(ctx) // it had not set up its signal handler yet
	}
	fail(nil)
	prober.Wait()
	return err
}

// probe runs the container's probes. To save time, it does not keep to their periods.
func (p *pod) probe(ctx context.Context, c *core.Container) error {
	passes := func(probe *core.Probe) bool {
		if probe == nil {
			return true
		}
		limited, cancel := context.WithTimeout(ctx, time.Duration(probe.TimeoutSeconds)*time.Second)
		defer cancel()
		return p.command(limited, c, probe.Exec.Command...).Run() == nil
	}
	wait := func(d time.Duration) {
		select {
		case <-ctx.Done():
		case <-time.After(d):
		}
	}
	p.report(core.PodRunning, false)
	for ctx.Err() == nil && !passes(c.StartupProbe) {
		wait(200 * time.Millisecond)
	}
	for round, failures := 0, int32(0); ctx.Err() == nil; round++ {
		ready := passes(c.ReadinessProbe)
		if p.ready.Swap(ready) != ready {
			p.report(core.PodRunning, ready)
		}
		if round%4 == 0 {
			if passes(c.LivenessProbe) {
				failures = 0
			} else if failures++; failures == c.LivenessProbe.FailureThreshold {
				return errors.New("the liveness probe has failed")
			}
		}
		wait(map[bool]time.Duration{false: 400 * time.Millisecond, true: 3 * time.Second}[ready])
	}
	return ctx.Err()
}

func (p *pod) report(phase core.PodPhase, ready bool) {
	status := map[bool]core.ConditionStatus{false: core.ConditionFalse, true: core.ConditionTrue}[ready]
	conditions := []core.PodCondition{{Type: core.PodReady, Status: status, LastTransitionTime: meta.Now()}}
	must(call("PATCH", p.url()+"/status", map[string]any{"status": core.PodStatus{Phase: phase, Conditions: conditions}}, nil))
}

// expand does what Kubernetes does to commands and values that refer to no variables.
func expand(lists ...[]string) (words []string) {
	for _, word := range slices.Concat(lists...) {
		words = append(words, strings.ReplaceAll(word, "$$", "$"))
	}
	return words
}

var labelPath = regexp.MustCompile(`^metadata\.labels\['(.*)'\]$`)

// command runs a program in a container, as the pod's user, who can write only to the volumes.
func (p *pod) command(ctx context.Context, c *core.Container, words ...string) *exec.Cmd {
	user := fmt.Sprintf("--userspec=%d:%d", *p.Spec.SecurityContext.RunAsUser, *p.Spec.SecurityContext.RunAsGroup)
	cmd := exec.CommandContext(ctx, "nsenter", append([]string{"-t", strconv.Itoa(p.pause.Process.Pid), "-n", "-u", "chroot", user, p.dir() + "/" + c.Name}, words...)...)
	cmd.Env = []string{"PATH=/image:/usr/sbin:/usr/bin:/bin"}
	for _, v := range c.Env {
		switch from := v.ValueFrom; {
		case from == nil:
			v.Value = expand([]string{v.Value})[0]
		case from.SecretKeyRef != nil:
			value, found := p.secret(from.SecretKeyRef.Name)[from.SecretKeyRef.Key]
			if optional := from.SecretKeyRef.Optional; !found && (optional == nil || !*optional) {
				cmd.Err = fmt.Errorf("the Secret %s lacks the key %s", from.SecretKeyRef.Name, from.SecretKeyRef.Key)
			}
			if !found {
				continue
			}
			v.Value = string(value)
		default:
			v.Value = p.Labels[labelPath.FindStringSubmatch(from.FieldRef.FieldPath)[1]]
		}
		cmd.Env = append(cmd.Env, v.Name+"="+v.Value)
	}
	return cmd
}

func (p *pod) secret(name string) map[string][]byte { return secretData(p.Namespace, name) }

// secretData returns nil if there is no such Secret.
func secretData(namespace, name string) map[string][]byte {
	var found core.SecretList
	must(call("GET", "/api/v1/namespaces/"+namespace+"/secrets?fieldSelector=metadata.name%3D"+name, nil, &found))
	if len(found.Items) == 0 {
		return nil
	}
	return found.Items[0].Data
}

func claimDir(namespace, claim string) string { return filepath.Join(work, "claims", namespace, claim) }

// mount builds a container's root directory.
func (p *pod) mount(c *core.Container) {
	root := p.dir() + "/" + c.Name
	bind := func(from, to string) {
		must(os.MkdirAll(root+to, 0o755))
		must(syscall.Mount(from, root+to, "", syscall.MS_BIND, ""))
	}
	for _, dir := range []string{"/bin", "/etc/alternatives", "/lib", "/lib64", "/proc", "/usr"} {
		if _, err := os.Stat(dir); err == nil {
			bind(dir, dir)
		}
	}
	must(os.WriteFile(root+"/etc/resolv.conf", []byte("nameserver "+gateway+"\nsearch "+p.Namespace+".svc.cluster.local\noptions ndots:5\n"), 0o644))
	must(os.Mkdir(root+"/image", 0o755))
	must(os.WriteFile(root+"/image/quoll", nil, 0o644))
	must(syscall.Mount(os.Getenv(images[c.Image]), root+"/image/quoll", "", syscall.MS_BIND, ""))

	group := int(*p.Spec.SecurityContext.FSGroup)
	for _, m := range c.VolumeMounts {
		v := p.Spec.Volumes[slices.IndexFunc(p.Spec.Volumes, func(v core.Volume) bool { return v.Name == m.Name })]
		dir := filepath.Join(p.dir(), "volumes", v.Name, m.SubPath)
		if v.PersistentVolumeClaim != nil {
			dir = filepath.Join(claimDir(p.Namespace, v.PersistentVolumeClaim.ClaimName), m.SubPath)
		}
		must(errors.Join(os.MkdirAll(dir, 0o755), os.Chown(dir, 0, group), os.Chmod(dir, 0o775)))
		if v.Secret != nil {
			for _, item := range v.Secret.Items {
				file := filepath.Join(dir, item.Path)
				must(errors.Join(os.WriteFile(file, p.secret(v.Secret.SecretName)[item.Key], os.FileMode(*v.Secret.DefaultMode)), os.Chown(file, 0, group)))
			}
		}
		bind(dir, m.MountPath)
	}
}

// serveDNS resolves the names of the running pods.
func serveDNS() {
	conn, err := net.ListenPacket("udp", gateway+":53")
	must(err)
	for buf := make([]byte, 1500); ; {
		n, from, rerr := conn.ReadFrom(buf)
		must(rerr)
		var m dnsmessage.Message
		must(m.Unpack(buf[:n]))
		q := m.Questions[0]
		m.Response, m.Authoritative, m.RCode, m.Additionals = true, true, dnsmessage.RCodeNameError, nil
		for _, v := range running.Range {
			if p := v.(*pod); q.Name.String() == p.Spec.Hostname+"."+p.Spec.Subdomain+"."+p.Namespace+".svc.cluster.local." {
				if m.RCode = dnsmessage.RCodeSuccess; q.Type == dnsmessage.TypeA {
					m.Answers = []dnsmessage.Resource{{Header: dnsmessage.ResourceHeader{Name: q.Name, Class: q.Class}, Body: &dnsmessage.AResource{A: p.ip.As4()}}}
				}
			}
		}
		reply, perr := m.Pack()
		must(perr)
		conn.WriteTo(reply, from)
	}
}
