package redis

import (
	"cmp"
	"container/list"
	"sync"

	"github.com/holdfastdb/holdfast/kv/lua"
	"github.com/holdfastdb/holdfast/kv/secure"
)

const (
	// maxCachedScripts bounds the memory of the compiled scripts of all users.
	maxCachedScripts = 64 << 20
	// cachedScriptOverhead estimates the bookkeeping for a script in the cache.
	cachedScriptOverhead = 512
)

// scriptCache holds the compiled scripts for EVALSHA. Each user sees and flushes only their own
// scripts. If the cache is full, the least recently used script is evicted, and its clients send it
// again after NOSCRIPT. The zero value is empty.
type scriptCache struct {
	mu     sync.Mutex
	byUser map[secure.Identity]map[string]*list.Element
	// recent has a cachedScript for each script, with the most recently used one in front.
	recent list.List
	bytes  int
	// maxBytes replaces maxCachedScripts unless it is 0.
	maxBytes int
}

type cachedScript struct {
	user   secure.Identity
	script *lua.Script
	// slowReader is set if the last execution was slow, and did not write.
	slowReader bool
}

// get returns the script with a lower-case SHA-1 digest, or nil.
func (c *scriptCache) get(user secure.Identity, sha string) *lua.Script {
	c.mu.Lock()
	defer c.mu.Unlock()
	e := c.byUser[user][sha]
	if e == nil {
		return nil
	}
	c.recent.MoveToFront(e)
	return e.Value.(*cachedScript).script
}

func (c *scriptCache) isSlowReader(user secure.Identity, script *lua.Script) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	e := c.byUser[user][script.SHA()]
	return e != nil && e.Value.(*cachedScript).slowReader
}

func (c *scriptCache) setSlowReader(user secure.Identity, script *lua.Script, slowReader bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if e := c.byUser[user][script.SHA()]; e != nil {
		e.Value.(*cachedScript).slowReader = slowReader
	}
}

func (c *scriptCache) add(user secure.Identity, script *lua.Script) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.byUser[user][script.SHA()] != nil {
		return
	}
	c.bytes += script.Size() + cachedScriptOverhead
	for c.bytes > cmp.Or(c.maxBytes, maxCachedScripts) && c.recent.Len() > 0 {
		c.remove(c.recent.Back())
	}
	if c.byUser == nil {
		c.byUser = map[secure.Identity]map[string]*list.Element{}
	}
	if c.byUser[user] == nil {
		c.byUser[user] = map[string]*list.Element{}
	}
	c.byUser[user][script.SHA()] = c.recent.PushFront(&cachedScript{user: user, script: script})
}

func (c *scriptCache) flush(user secure.Identity) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, e := range c.byUser[user] {
		c.remove(e)
	}
}

// remove forgets a script. The caller holds mu.
func (c *scriptCache) remove(e *list.Element) {
	cached := c.recent.Remove(e).(*cachedScript)
	c.bytes -= cached.script.Size() + cachedScriptOverhead
	own := c.byUser[cached.user]
	delete(own, cached.script.SHA())
	if len(own) == 0 {
		delete(c.byUser, cached.user)
	}
}
