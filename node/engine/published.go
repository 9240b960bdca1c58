package engine

// Published is the view that Publish kept last, an empty one before that. It takes no lock,
// so a slow command does not hold up who asks. The view must not be changed.
func (e *Engine) Published() *View {
	if v := e.shown.view.Load(); v != nil {
		return v
	}
	return &View{}
}
