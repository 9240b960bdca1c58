package engine

// BulkWrite describes an unfinished import or live restore, during which slots cannot move. It returns "" if there
// is none. The lock is not held.
func (e *Engine) BulkWrite() string {
	e.Lock()
	defer e.lock.Unlock()
	switch {
	case e.ks.Import() != nil:
		return "an import is running; complete or end it first"
	case e.ks.Restore().Unfinished():
		return "a live restore is unfinished; complete it with `redoubt restore --resume`, or end it with --cancel"
	}
	return ""
}
