package server

import (
	"time"

	"github.com/redoubtdb/redoubt/node/engine"
)

// maxHeld is how many bytes of replies may wait for a commit before the connection stops reading.
const maxHeld = 1 << 20

// runBuffered runs every whole command that has been read, first those of a batch that was suspended.
func (c *conn) runBuffered() error {
	if c.batch == nil {
		c.batch = batches.Get().(*batch)
	} else if err := c.runBatch(c.resumeAt); err != nil {
		return err
	}

	c.rd.SetLimits(c.limits())
	for {
		if err := c.checkState(); err != nil {
			return err
		}

		// A protocol error is answered only after the commands before it, see endBatch.
		c.protocolErr = c.parse(c.rd, c.session, c.link())
		if len(c.ends) > 0 || c.rd.Discarding() {
			c.reserved = 0 // the request that it was for has ended
		}
		c.share(c.rd)
		c.weigh()
		if err := c.checkAbandoned(); err != nil {
			return err
		}
		c.prepare()

		// An empty batch runs too, because it may have to end the conversation.
		if err := c.runBatch(0); err != nil {
			return err
		}
		if len(c.ends) == 0 {
			return nil
		}
	}
}

// prepare does what takes long about the batch's large arguments, before the lock is taken.
func (c *conn) prepare() {
	if len(c.shared) == 0 {
		return
	}
	c.alone()
	for i := range c.ends {
		c.srv.engine.Prepare(c.session, c.command(i))
	}
}

// runBatch runs the batch from command number next on. Each round is one hold of the engine's lock. If its last command
// could not be answered, the client waits here, without the lock.
func (c *conn) runBatch(next int) error {
	// A group may have run commands for the client. Their replies are due even if the last one ended the session.
	for c.executed.unanswered || (next < len(c.ends) && !c.session.Over()) {
		var last engine.Outcome
		var err error
		next, last, err = c.advance(next)
		if err != nil {
			return err
		}

		if !c.atGate {
			c.session.LeaveGate() // it may have been woken there, and the queue waits for it
		}
		if last == engine.Postponed || last == engine.Blocked {
			// The wait may be long, and must not hold up the loop's other clients.
			c.alone()
			c.dropSpareBuffer()
		}

		// A blocked command has run, so next is the one after it. In the other cases, next is tried again.
		switch last {
		case engine.Postponed:
			err = c.awaitRetry(next)
		case engine.Behind:
			err = c.awaitFresh(next)
		case engine.Blocked:
			var retry [][]byte
			retry, err = c.awaitServed(next, c.protocolErr != nil)
			if err == errWaitMoves {
				return c.move(next)
			}
			if retry != nil { // its slot or its primary has left, so it is routed again
				c.restart(retry, next)
				next = 0
			}
		case engine.Forward:
			return c.move(next)
		}
		if err != nil {
			return err
		}
	}
	return c.endBatch()
}

// awaitRetry waits until command number next, which was postponed, should be tried again.
func (c *conn) awaitRetry(next int) error {
	unreadable := c.protocolErr != nil
	if c.atGate {
		return c.awaitTurn(next, unreadable)
	}
	// A login with a token waits only for this goroutine, which verifies the signature.
	checked := c.session.CheckToken()
	if checked {
		return nil
	}
	return c.awaitUnpaused(next, unreadable)
}

// endBatch follows a batch's last command. It ends the conversation if the session is over, or if what follows the
// commands cannot be parsed.
func (c *conn) endBatch() error {
	drained := len(c.ends) == 0 && c.rd.Buffered() == 0 && len(c.early) == 0
	if c.session.Over() || c.session.Dismissed(drained) {
		return c.sayGoodbye()
	}
	if c.protocolErr == nil {
		return nil
	}

	c.w.Error("ERR " + c.protocolErr.Error())
	c.mark(0)
	if err := c.sendUnjudged(); err != nil {
		return err
	}
	return c.sayGoodbye()
}

// advance is execute, once the client's limits allow it. If a group has run the commands, it only answers.
func (c *conn) advance(next int) (int, engine.Outcome, error) {
	c.atGate = false
	if c.executed.unanswered {
		return c.respond()
	}

	// This wait comes first, because the input may end or a failover begin during it.
	if err := c.awaitCommits(next); err != nil {
		return next, engine.Answered, err
	}
	if c.halfClosed() && c.mustStopAt(c.command(next)) {
		return next, engine.Answered, c.stopHalfClosed()
	}
	if c.mustMove() {
		return next, engine.Forward, nil
	}
	c.checkOverrun()
	c.w.Limit, c.w.Later = c.srv.cfg.ReplyLimit(), true

	// A group calls only runLocked for its members, so all of the above must precede it.
	if c.joinsGroup(next) {
		return next, engine.Answered, errGrouped
	}
	return c.execute(next)
}

// awaitCommits blocks while too many of the client's replies are held. That limits only this client, so it needs no
// gate, and it is usually over after one commit.
func (c *conn) awaitCommits(next int) error {
	if !c.out.holdsOver(maxHeld) {
		return nil
	}
	c.session.StepAside()
	began := time.Now()
	if err := c.out.waitCommits(maxHeld); err != nil {
		return err
	}
	if time.Since(began) < longWait {
		return nil
	}
	return c.checkInputEnded(next)
}
