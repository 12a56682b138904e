package sim

import (
	"errors"
	"fmt"

	"quoll/zab/zabtest"
)

// A scenario keeps one disk image at a time, on the twin of copies.go, which it never starts.

// image copies the disk of a server, running or not. It replaces any earlier image.
func (p *scenario) image(c *command) error {
	s := c.servers[0]
	if p.planned {
		return errors.New("a plan takes its own images")
	}
	p.w.discardTwin()
	if !p.w.takeImage(s) {
		return fmt.Errorf("%s has no settled data to copy: run until it has joined a leader and its fsyncs have returned",
			zabtest.Name(s.id))
	}
	p.camera.imaged(s)
	p.printf("the image of %s is at %s", zabtest.Name(s.id), zabtest.Z(p.w.copies.twin.subject.Position()))
	return nil
}

// rollback replaces the disk of a stopped server with its image. Unlike the random fault, it does
// not wait for the guarantee to cover that, so a script can show the guarantee's limit.
func (p *scenario) rollback(c *command) error {
	s, w := c.servers[0], p.w
	who := zabtest.Name(s.id)
	switch {
	case p.planned || w.copies.twin == nil || w.copies.twin.id != s.id:
		return fmt.Errorf("there is no image of %s: take one with image %s", who, who)
	case s.up:
		return fmt.Errorf("%s is running: crash it first", who)
	}
	p.printf("%s goes back from %s to %s", who, zabtest.Z(s.subject.Position()), zabtest.Z(w.copies.twin.subject.Position()))
	if !w.coversImage() {
		p.printf("no quorum of the others is known to recognize this image, so writes may be lost")
	}
	w.useImage()
	w.swapDisks()
	w.discardTwin()
	p.camera.rolledBack(s)
	return nil
}
