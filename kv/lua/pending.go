package lua

type jsonSettings struct{}

var defaultJSON jsonSettings

func (s *sandbox) openJSON() *table { return s.open(nil) }
func msgpackLibrary() library       { return nil }
func structLibrary() library        { return nil }
