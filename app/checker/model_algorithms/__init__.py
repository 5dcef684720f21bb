"""This package has the algorithms behind ``consistency_models`` and ``check_all_models``.

write_orders          the demands of a model on the order of writes, and their conflicts
explaining_orders     the orders that show why a model holds
long_histories        proofs of the models that need only linear memory
eventual_consistency  agreement of the last reads
"""
