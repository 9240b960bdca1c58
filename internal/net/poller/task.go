package poller

// Task is work that Wait does itself. It must not block. If a connection's owner is a Task, Wait runs that instead of
// reporting the connection.
type Task func()

// Do has Wait run a task before it next looks for events. So a task that the loop itself adds runs after all
// connections of the current turn were served, unless the loop calls RunTasks.
func (p *Poller) Do(t Task) {
	p.mu.Lock()
	p.tasks = append(p.tasks, t)
	p.mu.Unlock()
	if !p.hasTasks.Swap(true) && p.sleeping.Load() {
		p.events.interrupt()
	}
}

// RunTasks runs the tasks of Do now. Only the goroutine that calls Wait may call it, and not from a task.
func (p *Poller) RunTasks() {
	if !p.hasTasks.Load() {
		return
	}
	p.hasTasks.Store(false)
	p.mu.Lock()
	p.running, p.tasks = p.tasks, p.running[:0]
	p.mu.Unlock()
	for _, t := range p.running {
		t()
	}
	clear(p.running)
}
