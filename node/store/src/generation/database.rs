//! RocksDB options for the state database. `options.rs` explains the choices.

use rocksdb::{BlockBasedIndexType, BlockBasedOptions, Cache, ColumnFamilyDescriptor, DBCompressionType};

use super::LARGE_VALUE_BYTES;
use crate::keys::Family;
use crate::options::{Options, common_db_options};

/// RocksDB's default window size. The options call requires it, although Zstandard ignores it.
const ZLIB_WINDOW_BITS: i32 = -14;
const ZSTD_LEVEL: i32 = 1;

pub(super) fn db_options(settings: &Options) -> rocksdb::Options {
    let mut options = common_db_options();
    options.set_atomic_flush(true);
    options.set_db_write_buffer_size(settings.state_write_buffer_bytes);
    options.set_max_background_jobs(4);
    options.set_max_open_files(512);
    options
}

pub(super) fn column_family_descriptors(settings: &Options, cache: &Cache) -> [ColumnFamilyDescriptor; 3] {
    Family::ALL.map(|family| {
        let (block_bytes, bottommost_compression) = match family {
            Family::State => (4 << 10, DBCompressionType::Lz4),
            Family::History | Family::Audit => (16 << 10, DBCompressionType::Zstd),
        };
        let mut blocks = BlockBasedOptions::default();
        blocks.set_block_cache(cache);
        blocks.set_cache_index_and_filter_blocks(true);
        blocks.set_pin_l0_filter_and_index_blocks_in_cache(true);
        blocks.set_index_type(BlockBasedIndexType::TwoLevelIndexSearch);
        blocks.set_partition_filters(true);
        blocks.set_block_size(block_bytes);
        blocks.set_bloom_filter(10.0, false);
        let mut options = rocksdb::Options::default();
        options.set_write_buffer_size(settings.state_write_buffer_bytes / 2);
        options.set_max_write_buffer_number(2);
        options.set_level_zero_file_num_compaction_trigger(8);
        options.set_compression_per_level(&[DBCompressionType::None, DBCompressionType::Lz4]);
        options.set_bottommost_compression_type(bottommost_compression);
        options.set_bottommost_compression_options(ZLIB_WINDOW_BITS, ZSTD_LEVEL, 0, 0, true);
        options.set_block_based_table_factory(&blocks);
        match family {
            Family::History => {
                options.set_enable_blob_files(true);
                options.set_min_blob_size(LARGE_VALUE_BYTES as u64);
                options.set_blob_compression_type(DBCompressionType::Zstd);
                options.set_enable_blob_gc(true);
            }
            Family::State | Family::Audit => {}
        }
        ColumnFamilyDescriptor::new(family.name(), options)
    })
}
