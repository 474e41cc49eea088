import { STORAGE_GUIDE } from '../../storage/storage-cluster.js';
import { testGuide } from '../harness/guide.js';

testGuide('apps/network-storage.md', STORAGE_GUIDE);
