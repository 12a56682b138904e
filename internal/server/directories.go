package server

import (
	"quoll/config"
	"quoll/internal/server/storage"
	"quoll/log/vfs"
)

// guardDirectories makes a server on the real file system keep to the directories that it opens.
func (s *Server) guardDirectories() {
	if s.cfg.FS != vfs.OS() {
		return
	}
	dirs := storage.NewDirectories(s.ctx, s.logger)
	s.cfg.FS = dirs
	s.cfg.SaveServers = whenInPlace(dirs, s.cfg.SaveServers)
	s.cfg.RememberServers = whenInPlace(dirs, s.cfg.RememberServers)
}

// whenInPlace delays a callback that may write to the data directory by path.
func whenInPlace(dirs *storage.Directories, write func(config.DynamicList) error) func(config.DynamicList) error {
	if write == nil {
		return nil
	}
	return func(list config.DynamicList) error {
		if err := dirs.Await(); err != nil {
			return err
		}
		return write(list)
	}
}

// directories returns what guardDirectories has installed, or nil.
func (s *Server) directories() *storage.Directories {
	disk := s.cfg.FS
	if p := s.pending.start; p != nil {
		disk = p.Below
	}
	dirs, _ := disk.(*storage.Directories)
	return dirs
}

// diskFailed stops the server after a fatal disk error. It blocks while a directory is replaced.
func (s *Server) diskFailed(err error) {
	s.directories().AwaitExit(err)
	s.fail(err)
}
