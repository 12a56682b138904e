package grader

import (
	"errors"
	"fmt"
	"path/filepath"
	"reflect"
	"runtime"
	"runtime/metrics"
	"slices"
	"strings"
	"time"

	"quoll/internal/study/course/node"
	"quoll/internal/study/deep"
)

// servers runs the student's code. Every distinct machine and message is stored once and numbered,
// and the effect of each input on each machine is cached, so few transitions call a handler.
type servers struct {
	create   func(node.Host) node.Server
	machines deep.Table[machine]
	messages deep.Table[any]
	texts    []string // parallel to messages
	steps    map[input]*step
	sample   []input // the first keys of steps
}

// input is one call of a node.Server method.
type input struct {
	machine uint32
	kind    eventKind
	other   uint8  // a server, or the number of a write
	message uint32 // of a receive
}

// step is the result of an input, including the server's messages to itself.
type step struct {
	from, next uint32 // machines
	effects    []effect
	failure    *failure
	crashes    []crashPoint // filled in on demand
}

// crashPoint is a crash after some of a step's effects.
type crashPoint struct {
	effects int
	machine uint32 // it has the surviving disk, and has not started
	lost    []string
}

func (s *servers) step(in input) *step {
	if st := s.steps[in]; st != nil {
		return st
	}
	if len(s.sample) < sampleSize {
		s.sample = append(s.sample, in)
	}
	s.steps[in] = s.execute(in)
	return s.steps[in]
}

// sampleSize is how many inputs deterministic repeats.
const sampleSize = 5000

// deterministic reports whether the handlers give the same results again for a sample of inputs.
// It ignores the order of effects, since sending in the order of a map is harmless.
func (s *servers) deterministic() bool {
	return !slices.ContainsFunc(s.sample, func(in input) bool {
		first, again := s.steps[in], s.execute(in)
		return first.next != again.next || !slices.Equal(first.visible(), again.visible())
	})
}

// visible describes the effects that others can observe, sorted.
func (st *step) visible() []string {
	var all []string
	for _, e := range st.effects {
		if e.kind < writesFile {
			all = append(all, fmt.Sprintln(e.kind, e.to, e.message, e.epoch, e.txns))
		}
	}
	slices.Sort(all)
	return all
}

// execute calls the handler for an input.
func (s *servers) execute(in input) *step {
	st := &step{from: in.machine, next: in.machine}
	if in.kind == idle {
		return st
	}
	m := s.machines.Copy(in.machine)
	returned, failed := guard(m.id, func() { s.handle(m, in) })
	st.failure = failed
	if !returned {
		return st
	}
	st.effects, m.effects = m.effects, nil
	for i, e := range st.effects {
		if e.kind != sends {
			continue
		}
		st.effects[i].message = s.messages.Intern(&e.value)
		if len(s.texts) < len(s.messages.Values) {
			s.texts = append(s.texts, e.text)
		}
	}
	if failed == nil {
		st.next = s.machines.Intern(m)
	} else {
		st.effects = st.effects[:min(len(st.effects), 20)] // enough to see a loop
	}
	return st
}

func (s *servers) handle(m *machine, in input) {
	switch other := node.ID(in.other); in.kind {
	case bootstrap:
		m.server = s.create(m)
		checkType(m.server)
		m.server.Bootstrap(other)
	case restart:
		m.server = s.create(m)
		m.server.Recover()
	case elect:
		m.server.Lead()
	case follow:
		m.server.Follow(other)
	case accept:
		m.server.Connected(other)
	case receive:
		m.server.Receive(other, *s.messages.Copy(in.message))
	default:
		m.server.Broadcast(values[in.other])
	}
	for len(m.toSelf) > 0 {
		message := m.toSelf[0]
		m.toSelf = m.toSelf[1:]
		m.record(effect{kind: remarks}, "handles its own %s", describe(message))
		m.server.Receive(m.id, message)
	}
}

// crashPoints returns the distinct ways in which a server can crash before the end of a step.
func (s *servers) crashPoints(st *step) ([]crashPoint, *failure) {
	if st.crashes != nil {
		return st.crashes, nil
	}
	m := s.machines.Values[st.from]
	d, visible := m.disk, 0
	seen := map[[2]int]bool{}
	for n := range max(len(st.effects), 1) {
		if n > 0 {
			switch e := st.effects[n-1]; e.kind {
			case writesFile:
				d = d.write(e.file, e.value)
			case syncsDisk:
				d = d.sync()
			case remarks:
			default:
				visible++
			}
		}
		outcomes := d.crashOutcomes()
		if len(outcomes) > maxCrashOutcomes {
			return nil, fail(limits, "%v has so many unsynced writes that a crash has over %d outcomes", m.id, maxCrashOutcomes)
		}
		for _, w := range outcomes {
			number := s.machines.Intern(&machine{id: m.id, disk: w.disk})
			if key := [2]int{visible, int(number)}; !seen[key] {
				seen[key] = true
				st.crashes = append(st.crashes, crashPoint{n, number, w.lost})
			}
		}
	}
	return st.crashes, nil
}

// A handler takes microseconds. It is abandoned after timeoutTicks ticks, or when it has allocated
// mostAllocated bytes. Ticks are counted instead of elapsed time so that a suspended process is not
// mistaken for a loop.
const (
	tick          = 50 * time.Millisecond
	timeoutTicks  = 60
	mostAllocated = 1 << 30
)

// guard runs a handler. If that has not returned, it may still be running.
func guard(id node.ID, handler func()) (returned bool, f *failure) {
	done := make(chan *failure, 1)
	go func() {
		result := fail(returns, "%v ends its goroutine", id)
		defer func() {
			r := recover()
			if err, _ := r.(error); errors.Is(err, errEndless) {
				result = fail(returns, "%v is in an endless loop%s: %v", id, position(), r)
			} else if r != nil {
				result = fail(returns, "%v panics%s: %v", id, position(), r)
			}
			done <- result
		}()
		handler()
		result = nil
	}()
	ticker := time.NewTicker(tick)
	defer ticker.Stop()
	var first uint64
	for n := range timeoutTicks {
		select {
		case f = <-done:
			return true, f
		case <-ticker.C:
		}
		allocated := []metrics.Sample{{Name: "/gc/heap/allocs:bytes"}}
		metrics.Read(allocated)
		if n == 0 {
			first = allocated[0].Value.Uint64()
		} else if allocated[0].Value.Uint64()-first > mostAllocated {
			break
		}
	}
	return false, fail(returns, "%v does not return from the last step: it is in an endless loop, or blocked", id)
}

// position returns where the student's code is on the stack, as in " at broadcast.go:12".
func position() string {
	callers := make([]uintptr, 64)
	frames := runtime.CallersFrames(callers[:runtime.Callers(1, callers)])
	for more := true; more; {
		var frame runtime.Frame
		frame, more = frames.Next()
		if strings.HasPrefix(frame.Function, module) && !strings.Contains(frame.Function, "/grader.") {
			return fmt.Sprintf(" at %s:%d", filepath.Base(frame.File), frame.Line)
		}
	}
	return ""
}

// module is the start of the names of the functions in this module.
var module, _, _ = strings.Cut(reflect.TypeFor[machine]().PkgPath(), "/")

// checkType rejects a server with state that cannot be copied.
func checkType(server node.Server) {
	seen := map[reflect.Type]bool{}
	var check func(t reflect.Type, field string)
	check = func(t reflect.Type, field string) {
		if seen[t] {
			return
		}
		seen[t] = true
		switch t.Kind() {
		case reflect.Func, reflect.Chan:
			panic(fmt.Sprintf("the field %s holds a %v, which the grader cannot copy; use plain data", field, t.Kind()))
		case reflect.Pointer, reflect.Slice, reflect.Array, reflect.Map:
			check(t.Elem(), field)
		case reflect.Struct:
			for field := range t.Fields() {
				check(field.Type, field.Name)
			}
		default:
		}
	}
	check(reflect.TypeOf(server), "")
}
