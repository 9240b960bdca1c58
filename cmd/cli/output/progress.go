package output

import (
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/redoubtdb/redoubt/internal/sys/child"
	"github.com/redoubtdb/redoubt/internal/text/printable"
	"github.com/redoubtdb/redoubt/internal/text/progress"
	"github.com/redoubtdb/redoubt/snapshot"
)

const (
	// progressAfter is the delay before the line first appears.
	progressAfter = 300 * time.Millisecond
	progressEvery = 200 * time.Millisecond
	logEvery      = 5 * time.Second

	retryNoticeAfter = 15 * time.Second

	// storeNoticeAfter is less than the time limit of one attempt, and more than the pauses between quick failures.
	storeNoticeAfter = 5 * time.Second
	storeNoticeEvery = 30 * time.Second

	wipe = "\r\x1b[K"
)

// Progress is a status line for a long operation. It is drawn only on a terminal, and owns one goroutine, which Done
// stops.
type Progress struct {
	w     io.Writer
	plain bool // w is no terminal
	stop  chan struct{}
	over  chan struct{}

	mu   sync.Mutex
	text string
	job  string // what pace is measuring
	pace progress.Estimator
}

// NewProgress starts a status line with the given text. The caller must call Done.
func NewProgress(w io.Writer, text string) *Progress {
	p := &Progress{w: printable.Raw(w), text: text, stop: make(chan struct{}), over: make(chan struct{})}
	if p.plain = !IsTerminal(w); p.plain {
		close(p.over)
		return p
	}
	go p.draw()
	return p
}

// NewLoggedProgress is NewProgress for work that is usually brief. Without a terminal, it prints the text every few
// seconds, if that has changed.
func NewLoggedProgress(w io.Writer, text string) *Progress {
	p := NewProgress(w, text)
	if p.plain {
		p.over = make(chan struct{})
		go p.log()
	}
	return p
}

func (p *Progress) log() {
	defer close(p.over)
	for printed := ""; ; {
		select {
		case <-time.After(logEvery):
		case <-p.stop:
			return
		}
		p.mu.Lock()
		text := p.text
		p.mu.Unlock()
		if text != printed {
			fmt.Fprintln(p.w, "Still working:", printable.Line(text))
		}
		printed = text
	}
}

// Set replaces the text.
func (p *Progress) Set(format string, args ...any) {
	p.mu.Lock()
	p.text = fmt.Sprintf(format, args...)
	p.mu.Unlock()
}

// Step is Set for a long procedure that must not be silent in a log. Without a terminal, it prints a line.
func (p *Progress) Step(format string, args ...any) {
	if p.Set(format, args...); p.plain {
		fmt.Fprintln(p.w, printable.Line(fmt.Sprintf(format, args...))+"...")
	}
}

// NewStep is NewProgress with a first Step.
func NewStep(w io.Writer, text string) *Progress {
	p := NewProgress(w, text)
	p.Step("%s", text)
	return p
}

// Done clears the line. It must be called exactly once.
func (p *Progress) Done() {
	close(p.stop)
	<-p.over
}

func (p *Progress) draw() {
	defer close(p.over)
	wait := time.NewTimer(progressAfter)
	defer wait.Stop()
	drawn := false
	for {
		select {
		case <-wait.C:
		case <-p.stop:
			if drawn {
				fmt.Fprint(p.w, wipe)
			}
			return
		}
		p.mu.Lock()
		text := p.text
		p.mu.Unlock()
		fmt.Fprint(p.w, wipe+printable.Line(text))
		drawn = true
		wait.Reset(progressEvery)
	}
}

// RetryNotice returns a function that prints the first error that it is given. Without a terminal, it ignores
// those of the first seconds, so that a script's short retries leave no trace.
func RetryNotice(w io.Writer) func(error) {
	var once sync.Once
	start := time.Now()
	return func(err error) {
		switch {
		case IsTerminal(w):
			once.Do(func() { fmt.Fprintln(printable.Raw(w), wipe+"Retrying:", printable.Line(err.Error())) })
		case time.Since(start) >= retryNoticeAfter:
			once.Do(func() { fmt.Fprintln(w, "Still waiting:", printable.Line(err.Error())) })
		}
	}
}

// StoreNotice returns a function for s3segments.Config.OnRetry, which says why a command is waiting. It prints
// nothing for brief failures, and repeats itself while an outage lasts.
func StoreNotice(w io.Writer) func(waited time.Duration, err error) {
	var mu sync.Mutex
	var printed time.Time
	return func(waited time.Duration, err error) {
		mu.Lock()
		defer mu.Unlock()
		if waited < storeNoticeAfter || time.Since(printed) < storeNoticeEvery {
			return
		}
		printed = time.Now()

		if IsTerminal(w) {
			fmt.Fprint(printable.Raw(w), wipe)
		}
		fmt.Fprintln(w, "Still waiting for object storage:", printable.Line(err.Error()))
	}
}

// Snapshot shows the progress of work on snapshots, and passes it on to a parent process that follows this one.
func (p *Progress) Snapshot(at snapshot.Progress) {
	child.Report(at.Share, at.Phase.Activity())
	text := fmt.Sprintf("shard %d: %s", at.Shard, at.Phase.Activity())
	switch {
	case at.Share > 0:
		text = fmt.Sprintf("%v (%s)", p.observe("snapshot", at.Share), text)
	case at.Phase == snapshot.PhaseSearch:
		text += fmt.Sprintf(", segment %d of %d", at.Entries, at.TotalEntries)
	case at.Phase == snapshot.PhaseMerge && at.TotalEntries > 0:
		text += fmt.Sprintf(", %d of %d passes done", at.Entries, at.TotalEntries)
	case at.TotalEntries > 0:
		text += fmt.Sprintf(", entry %d of %d", at.Entries, at.TotalEntries)
	case at.TotalBytes > 0:
		text += fmt.Sprintf(", %s of %s", Size(at.Bytes), Size(at.TotalBytes))
	case at.Bytes > 0:
		text += ", " + Size(at.Bytes)
	}
	p.Set("%s", text)
}

// Count shows an activity and, if total is known, how much of it is done and the time that it has left.
func (p *Progress) Count(doing string, done, total int64) {
	if total <= 0 {
		p.Set("%s", doing)
		return
	}
	// The counts would mean little, because some are bytes, some entries and some passes.
	p.Set("%s, %v", doing, p.observe(doing, progress.Share(done, total)))
}

// observe estimates the time that a job has left. The pace of the job before it says nothing about it.
func (p *Progress) observe(job string, share float64) progress.Status {
	p.mu.Lock()
	defer p.mu.Unlock()
	if job != p.job {
		p.job = job
		p.pace = progress.Estimator{}
	}
	return p.pace.Observe(time.Now(), share)
}
