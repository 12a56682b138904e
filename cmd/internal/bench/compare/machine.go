package compare

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"

	"github.com/prometheus/procfs"

	"quoll/cmd/internal/bench/table"
)

// describeMachine notes in the result what the figures were measured on.
func (c *comparison) describeMachine() error {
	facts := machineFacts(runtime.Version())
	disk, err := diskFacts(c.dir, c.Servers)
	if err != nil {
		return err
	}
	if mounts, failed := procfs.GetMounts(); failed == nil { // there is one on Linux only
		facts = append(facts, table.Fact{Name: "file system of the servers", Value: fileSystem(mounts, c.dir)})
	}
	facts = append(append(facts, disk...), table.Fact{Name: "Quoll", Value: c.Version})
	if c.Baseline != "" {
		facts = append(facts, table.Fact{Name: "baseline", Value: c.Baseline})
	}
	if c.ZooKeeper != "" {
		facts = append(facts, table.Fact{Name: "ZooKeeper", Value: zooKeeperVersion(c.ZooKeeper)})
	}
	if c.Etcd != "" {
		facts = append(facts, table.Fact{Name: "etcd", Value: etcdVersion(c.ctx, c.Etcd)})
	}
	c.result.Machine = facts
	return nil
}

// machineFacts describes this machine. Some facts are available only on Linux.
func machineFacts(goVersion string) []table.Fact {
	release, _ := os.ReadFile("/proc/sys/kernel/osrelease")
	system := strings.TrimSpace(runtime.GOOS + "/" + runtime.GOARCH + " " + string(release))
	cores := strconv.Itoa(runtime.NumCPU()) + " cores"
	if model := processorModel(); model != "" {
		cores += ", " + model
	}
	facts := []table.Fact{{Name: "system", Value: system}, {Name: "processor", Value: cores}}
	if proc, err := procfs.NewDefaultFS(); err == nil {
		if memory, err := proc.Meminfo(); err == nil && memory.MemTotalBytes != nil {
			size := fmt.Sprintf("%.1f GB", float64(*memory.MemTotalBytes)/1e9)
			facts = append(facts, table.Fact{Name: "memory", Value: size})
		}
		if load, err := proc.LoadAvg(); err == nil {
			averages := fmt.Sprintf("%.2f %.2f %.2f", load.Load1, load.Load5, load.Load15)
			facts = append(facts, table.Fact{Name: "load average at the start", Value: averages})
		}
	}
	facts = append(facts, table.Fact{Name: "Go", Value: goVersion})
	if text, err := exec.Command("java", "-version").CombinedOutput(); err == nil {
		line, _, _ := strings.Cut(string(text), "\n")
		facts = append(facts, table.Fact{Name: "Java", Value: strings.TrimSpace(line)})
	}
	return facts
}

// fileSystem returns the type of the file system that a directory is on. The reader of the table
// must know it, since an fsync costs nothing where files are kept in memory.
func fileSystem(mounts []*procfs.MountInfo, dir string) string {
	kind, longest := "unknown", 0
	for _, mount := range mounts {
		at := mount.MountPoint
		within := at == "/" || dir == at || strings.HasPrefix(dir, at+"/")
		if within && len(at) >= longest { // of two at the same place, the later one covers the other
			kind, longest = mount.FSType, len(at)
		}
	}
	return kind
}

// zooKeeperVersion returns the version in the name of the jar.
func zooKeeperVersion(lib string) string {
	jars, err := filepath.Glob(filepath.Join(lib, "zookeeper-[0-9]*.jar"))
	if err != nil || len(jars) == 0 {
		return "unknown"
	}
	return strings.TrimSuffix(strings.TrimPrefix(filepath.Base(jars[0]), "zookeeper-"), ".jar")
}

// etcdVersion returns the version that etcd --version prints.
func etcdVersion(ctx context.Context, binary string) string {
	text, err := exec.CommandContext(ctx, binary, "--version").Output()
	if err != nil {
		return "unknown"
	}
	line, _, _ := strings.Cut(string(text), "\n")
	_, version, _ := strings.Cut(line, ": ")
	return strings.TrimSpace(version)
}
