package replyset

// Limits on a connection's stored replies, in bytes. Beyond them a record starts at a later reply, and the connection
// cannot be resumed until its relay has received the earlier ones.
const (
	// MaxEarlier limits the replies to reads that are logged with the write after them.
	MaxEarlier = 64 << 10
	// MaxReply limits a write's own reply.
	MaxReply = 512 << 10
	// MaxRecord limits the replies in a record.
	MaxRecord = 1 << 20
)

// Journal follows one connection on the primary, and makes the changes of its record. A read that precedes a
// committed write must not run again, so its reply is logged with that write unless the relay has acknowledged it.
type Journal struct {
	ID      uint64
	In, Out uint64 // after the last finished command

	acked      uint64
	unlogged   []byte     // replies that end at Out
	references references // into those, and into the reply of the running command

	session      []byte // kept until the relay has it
	sessionUntil uint64 // the relay has the current session once it acknowledges this offset
}

// Memory is what the Journal holds, in bytes.
func (j *Journal) Memory() int { return cap(j.unlogged) + len(j.session) + j.references.memory() }

// Ack notes that the relay will not resume from before a reply offset.
func (j *Journal) Ack(out uint64) { j.acked = max(j.acked, min(out, j.Out)) }

// unacked is how many of the n bytes before offset end the relay may lack.
func (j *Journal) unacked(n int, end uint64) int { return int(min(uint64(n), end-min(end, j.acked))) }

// SessionChanged precedes the Read or Write of a command that has changed the session. SetSession must follow.
func (j *Journal) SessionChanged() { j.sessionUntil = j.Out + 1 }

// SessionAcked reports whether the relay has the current session.
func (j *Journal) SessionAcked() bool { return j.acked >= j.sessionUntil }

// SetSession supplies the current session's encoding.
func (j *Journal) SetSession(b []byte) {
	if j.session = b; j.SessionAcked() {
		j.session = nil
	}
}

// Skip counts n bytes of output that are not stored. Nor are the replies before them.
func (j *Journal) Skip(n int) {
	j.Out, j.unlogged = j.Out+uint64(n), nil
	j.references.keep(j.Out, j.Out)
}

// Unlogged is how many bytes of earlier replies the next Write stores.
func (j *Journal) Unlogged() int { return j.unacked(len(j.unlogged), j.Out) }

// Read notes a command that logs nothing, and ends at request offset in.
func (j *Journal) Read(in uint64, reply []byte) {
	j.In = in
	if len(reply) > MaxEarlier {
		j.Skip(len(reply))
		return
	}
	keep := j.Unlogged()
	if keep+len(reply) > MaxEarlier {
		keep = 0
	}
	if keep == 0 && 2*len(reply) > cap(j.unlogged) {
		j.unlogged = j.unlogged[:0] // a client that keeps reading long values reuses the buffer
	} else {
		j.keepUnlogged(keep)
	}
	j.Out, j.unlogged = j.Out+uint64(len(reply)), append(j.unlogged, reply...)
	j.references.keep(j.Out-uint64(len(j.unlogged)), j.Out)
}

// keepUnlogged drops all but the last n bytes of the unlogged replies.
func (j *Journal) keepUnlogged(n int) {
	const reused = 4 << 10
	if n == 0 && cap(j.unlogged) > reused {
		j.unlogged = nil
	} else if n < len(j.unlogged) {
		j.unlogged = append(j.unlogged[:0], j.unlogged[len(j.unlogged)-n:]...)
	}
}

// Unacked is how many bytes of replies the record has after the next Write, at most, without that command's own.
func (j *Journal) Unacked() int { return j.unacked(MaxRecord, j.Out) }

// Write notes a command that ends at request offset in, applies its change to s, and returns that for the command's
// unit. The change's Update is appended to buf.
func (j *Journal) Write(s *Set, in uint64, reply, buf []byte) Change {
	if len(reply) > MaxReply {
		j.Skip(len(reply))
		reply = nil
	}
	j.keepUnlogged(j.Unlogged())
	j.In, j.Out = in, j.Out+uint64(len(reply))

	was, _ := s.Get(j.ID)
	added, kept := len(j.unlogged)+len(reply), j.unacked(len(was.Replies), was.Out)
	if was.Out+uint64(added) != j.Out || kept+added > MaxRecord {
		kept = 0
	}
	var c Change
	keep := uint64(kept) << 1
	switch {
	case j.SessionAcked():
		j.session = nil
	case string(was.Session) == string(j.session):
		keep |= 1
	default:
		c.Session = j.session
	}
	c.Update = append(append(appendHead(buf, j.ID, j.In-was.In, j.Out-was.Out, keep), j.unlogged...), reply...)
	j.keepUnlogged(0)
	s.Apply(c)
	if j.references.keep(j.Out-uint64(added), j.Out); len(j.references.list) > 0 {
		c = j.references.replace(c, added, j.Out)
		j.references.keep(j.Out, j.Out)
	}
	return c
}
