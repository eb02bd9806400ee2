leat_room(state
    SOURCES directory.c directory_aside.c sorted_load.c write_behind.c store_lmdb.c store_lmdb_ahead.c store_lmdb_dirty.c
        store_lmdb_filters.c store_lmdb_long.c store_lmdb_manifest.c store_lmdb_merge.c store_lmdb_open.c store_lmdb_prefetch.c store_lmdb_runs.c
        store_lmdb_runs_scan.c store_lmdb_scan.c store_lmdb_snapshot.c
    LINK leat_base LMDB::LMDB)
