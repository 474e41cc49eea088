// The whole library. A program without a scheduler compiles faster with only <mesoctl/client.hpp>.
#pragma once

#include "mesoctl/client.hpp"
#include "mesoctl/executor.hpp"
#include "mesoctl/scheduler.hpp"
