package controlapi

import (
	"fmt"
	"io"
	"sync"
	"time"
)

// waitLogEvery is the shortest time before each line of a waitLog.
const waitLogEvery = 15 * time.Second

// waitLog says what a long operation is waiting for, where there is no terminal for a status line.
type waitLog struct {
	mu   sync.Mutex
	text string
}

func (l *waitLog) set(text string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.text = text
}

// start prints the text whenever it has changed during a period, until stop returns.
func (l *waitLog) start(w io.Writer) (stop func()) {
	var printer sync.WaitGroup
	stopped := make(chan struct{})
	printer.Go(func() {
		for printed := ""; ; {
			select {
			case <-time.After(waitLogEvery):
			case <-stopped:
				return
			}
			l.mu.Lock()
			text := l.text
			l.mu.Unlock()
			if text != printed {
				fmt.Fprintln(w, "Still waiting:", text)
			}
			printed = text
		}
	})
	return func() {
		close(stopped)
		printer.Wait()
	}
}
