package notify

import (
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/server/webhook"
)

const (
	maxQueued = 30
	// maxAge is when a message that is still not delivered is given up.
	maxAge = 24 * time.Hour
	// maxOvertaken is in how many rounds a message may fail while a later one is accepted. The fault is then its own.
	maxOvertaken = 3

	firstPause = 2 * time.Second
	lastPause  = time.Minute
)

// queue has the messages that wait for delivery, the oldest first. The zero value is empty.
type queue struct {
	Waiting []waiting `json:"waiting,omitempty"`
	// Dropped counts the messages that were given up, until the next one reports them.
	Dropped int `json:"dropped,omitempty"`
	// Problem is why deliveries fail. One failure that is retried does not count, and any success ends it.
	Problem string `json:"problem,omitempty"`

	pause   time.Duration
	retryAt time.Time
}

type waiting struct {
	webhook.Message
	Tried     bool `json:"tried,omitempty"`
	Overtaken int  `json:"overtaken,omitempty"`
}

// push adds a message. It makes room by dropping the oldest, because the newest says what is true now.
func (q *queue) push(m webhook.Message) {
	// Any later message proves as much as a heartbeat.
	q.Waiting = slices.DeleteFunc(q.Waiting, func(w waiting) bool { return w.Type == webhook.Heartbeat })

	if m.Type != webhook.Heartbeat {
		if len(q.Waiting) >= maxQueued {
			q.giveUp(q.Waiting[0])
			q.Waiting = slices.Delete(q.Waiting, 0, 1)
		}
		m.Dropped, q.Dropped = q.Dropped, 0
	}
	q.Waiting = append(q.Waiting, waiting{Message: m})

	// If the receiver is back, it should get the earlier messages first.
	q.retryAt = time.Time{}
}

func (q *queue) giveUp(w waiting) {
	if w.Type != webhook.Heartbeat {
		q.Dropped += 1 + w.Dropped
	}
}

// deliver attempts the messages in order, if that is due. Once the receiver is unavailable, it attempts only those
// that are new.
func (q *queue) deliver(now time.Time, send func(webhook.Message) *webhook.Failure) {
	if len(q.Waiting) == 0 || now.Before(q.retryAt) {
		return
	}

	var kept []waiting
	overtaken, unavailable := false, false
	for _, w := range q.Waiting {
		if now.Sub(w.Time) > maxAge || w.Overtaken >= maxOvertaken {
			q.giveUp(w)
			continue
		}
		if w.Tried && unavailable {
			kept = append(kept, w)
			continue
		}

		failure := send(w.Message)
		switch {
		case failure == nil:
			q.Problem, overtaken = "", len(kept) > 0
		case failure.Verdict == webhook.Refused:
			q.Problem = failure.Reason
			q.giveUp(w)
		default:
			if w.Tried || q.pause > 0 {
				q.Problem = failure.Reason
			}
			unavailable = unavailable || failure.Verdict == webhook.Unavailable
			w.Tried = true
			kept = append(kept, w)
		}
	}

	// The first message that is kept has failed in this round. Later ones may only have waited behind it.
	if overtaken {
		kept[0].Overtaken++
	}

	q.Waiting = kept
	if len(kept) == 0 {
		q.pause = 0
	} else {
		q.pause = min(max(2*q.pause, firstPause), lastPause)
	}
	q.retryAt = now.Add(q.pause)
}
