package changes

import (
	"errors"
	"fmt"
	"sync"

	"github.com/redoubtdb/redoubt/internal/text/bytesize"
)

// Bounds of the memory for building a shard's data on disk, which is otherwise an eighth of the Budget.
const (
	minWorkMemory = 64 << 10
	maxWorkMemory = 128 << 20
)

// ErrBusy is the error for a stream that would fit into its Budget without the other streams.
var ErrBusy = errors.New("other streams are using the memory")

// BusyError is the ErrBusy of a stream that has not begun.
type BusyError struct {
	// Start is where it would have begun. A later attempt from "now" would miss the changes in between.
	Start Position
}

func (e *BusyError) Error() string { return ErrBusy.Error() }
func (e *BusyError) Unwrap() error { return ErrBusy }

// TooLargeError is the error for a stream that exceeds its Budget by itself.
type TooLargeError struct {
	// Size is what the stream needs now. It may need more later.
	Size, Limit bytesize.Size
}

func (e *TooLargeError) Error() string {
	return fmt.Sprintf("the stream needs %s of memory, but the limit is %s", e.Size.Human(), e.Limit.Human())
}

// isOverBudget reports whether a Budget has refused memory.
func isOverBudget(err error) bool {
	_, tooLarge := errors.AsType[*TooLargeError](err)
	return tooLarge || errors.Is(err, ErrBusy)
}

// Budget is the memory that streams share. Each is charged for the keys that it holds, and for its work while it
// rebuilds keys or delivers a snapshot. It is safe for concurrent use. The nil Budget has no limit.
type Budget struct {
	limit int64

	mu    sync.Mutex
	taken int64
}

// NewBudget returns a budget of which nothing is taken.
func NewBudget(limit bytesize.Size) *Budget { return &Budget{limit: int64(limit)} }

// workMemory is for building a shard's data on disk.
func (b *Budget) workMemory() int64 {
	if b == nil {
		return maxWorkMemory
	}
	return min(max(b.limit/8, minWorkMemory), maxWorkMemory)
}

// quickMemory is for keys that are loaded before their size is known.
func (b *Budget) quickMemory() int64 { return b.workMemory() / 4 }

// account is what one stream has taken from a Budget. It is safe for concurrent use.
type account struct {
	budget *Budget
	taken  int64 // guarded by budget.mu
	// turn is held by the reader that rebuilds keys, so that the stream is charged for one such work at a time.
	turn chan struct{}
}

func newAccount(b *Budget) *account { return &account{budget: b, turn: make(chan struct{}, 1)} }

// add takes more bytes, or gives some back, which never fails. Errors: *TooLargeError, ErrBusy.
func (a *account) add(bytes int64) error {
	b := a.budget
	if b == nil || bytes == 0 {
		return nil
	}
	b.mu.Lock()
	defer b.mu.Unlock()

	switch {
	case bytes < 0:
	case a.taken+bytes > b.limit:
		return &TooLargeError{Size: bytesize.Size(a.taken + bytes), Limit: bytesize.Size(b.limit)}
	case b.taken+bytes > b.limit:
		return ErrBusy
	}
	a.taken += bytes
	b.taken += bytes
	return nil
}

// share is a part of an account, for one goroutine.
type share struct {
	account *account
	bytes   int64
}

// set changes the size of the share, unless it returns an error of account.add.
func (s *share) set(bytes int64) error {
	if err := s.account.add(bytes - s.bytes); err != nil {
		return err
	}
	s.bytes = bytes
	return nil
}

func (s *share) release() { _ = s.set(0) } // giving back never fails
